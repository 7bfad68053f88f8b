# Reaches the API server, and the brokers of a Cluster through it.
set(DOHLE_PROFILE operator)

dohle_library(cli_kubernetes
  SRCS api_access.cc broker_access.cc kubernetes_target.cc port_forward.cc
  DEPS cli_core env_posix k8s_rest operator_local_api operator_resources reconcile_kafka)

dohle_test(cli_kubernetes_test SRCS broker_access_test.cc DEPS cli_kubernetes)
