# The connection between `dohle` and a running local mode.
dohle_library(operator_local_api SRCS local_advice.cc local_api.cc DEPS operator_local kafka_scram http)

# Assembles the components of operator/local into a replacement for Kubernetes.
dohle_library(operator_local_mode
  SRCS client_configs.cc local_mode.cc page_process.cc
  DEPS operator_local_api operator_resources http)

dohle_test(operator_local_api_test SRCS local_api_test.cc DEPS operator_local_api env_sim env_posix)
