set(DOHLE_PROFILE operator)

# Checks that the operator and the broker agree on the settings that need a restart.
dohle_test(operator_live_config_test
  SRCS live_config_test.cc
  DEPS operator_resources broker_config)

# The base fixture.
dohle_library(operator_api_fixture
  SRCS api_fixture.cc event_log.cc faulty_client.cc
  DEPS operator_runtime operator_local env_sim GTest::gtest)

dohle_test(operator_feature_levels_test
  SRCS feature_levels_test.cc
  DEPS reconcile_upgrading broker_metadata)

# Tests of the operator's components against the in-memory API server, in simulated time. They take minutes
# with the sanitizers.
dohle_test(operator_runtime_faults_test
  SRCS broker_count_writer_test.cc runtime_test.cc
  DEPS operator_api_fixture reconcile_cluster
  LABELS sim)

dohle_test(operator_stop_test
  SRCS operator_stop_test.cc
  DEPS operator operator_api_fixture
  LABELS sim)

dohle_test(operator_certificates_test
  SRCS certificates_test.cc
  DEPS operator_api_fixture reconcile_certificates
  TIMEOUT 3600
  LABELS sim)

dohle_test(kubectl_dohle_test
  SRCS plugin_test.cc
  DEPS cli_plugin operator_api_fixture operator_local env_sim)

dohle_test(operator_autoscaling_test
  SRCS broker_scaler_test.cc
  DEPS operator_api_fixture reconcile_scalers
  LABELS sim)
