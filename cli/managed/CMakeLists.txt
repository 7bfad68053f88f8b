# Refuses the changes that the operator would undo.
dohle_library(cli_managed
  SRCS managed_changes.cc undone_changes.cc
  DEPS cli_configs kafka_manager_mark reconcile_topic_config)

dohle_test(cli_managed_test SRCS undone_changes_test.cc DEPS cli_managed)
