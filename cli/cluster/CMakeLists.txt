dohle_library(cli_cluster
  SRCS broker_settings.cc cluster_commands.cc cluster_state.cc elections.cc health.cc log_dirs.cc membership.cc
    reassignments.cc throttle.cc losses.cc
  DEPS cli_managed kafka_loss_admin)

dohle_test(cli_cluster_test
  SRCS throttle_test.cc
  DEPS cli_cluster)
