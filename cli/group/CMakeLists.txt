dohle_library(cli_group
  SRCS group_changes.cc lag_reader.cc group_commands.cc group_requests.cc log_ranges.cc offset_plan.cc offsets_csv.cc
  DEPS cli_core cli_configs kafka_cluster_lag)

set(DOHLE_PROFILE common)
dohle_test(cli_group_test SRCS offset_plan_test.cc DEPS cli_group)
