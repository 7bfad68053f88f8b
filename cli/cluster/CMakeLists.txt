dohle_library(cli_cluster
  SRCS broker_settings.cc cluster_commands.cc cluster_state.cc elections.cc health.cc log_dirs.cc membership.cc
    reassignments.cc throttle.cc
  DEPS cli_configs)

dohle_test(cli_cluster_test
  SRCS health_test.cc throttle_test.cc
  DEPS cli_cluster)
