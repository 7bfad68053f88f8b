dohle_library(broker_controller
  SRCS activation.cc alter_partition.cc api_error.cc brokers.cc client_quotas.cc client_request_queue.cc configs.cc decision.cc directories.cc
       due_work.cc elections.cc features.cc partition_change.cc placement.cc reassignments.cc request_limits.cc
       restart_permits.cc scram_credentials.cc topics.cc
  LARGE_SRCS controller.cc
  DEPS broker_metadata kafka_scram)

dohle_test(broker_controller_test
  SRCS active_controller_test.cc alter_partition_test.cc brokers_test.cc client_quotas_test.cc controller_test.cc elections_test.cc
       features_test.cc kraft_version_test.cc partition_rules_test.cc placement_test.cc reassignments_test.cc request_limits_test.cc
       restart_permits_test.cc scram_credentials_test.cc topics_test.cc
  DEPS broker_controller env_posix env_sim rapidcheck)
