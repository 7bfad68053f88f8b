dohle_library(broker_controller
  SRCS acls.cc metadata_limits.cc
       alter_partition.cc api_error.cc broker_sessions.cc client_quotas.cc client_request_queue.cc configs.cc create_topics.cc
       decision.cc decision_runner.cc delete_topics.cc describe_quorum.cc directories.cc elections.cc features.cc heartbeats.cc
       partition_change.cc periodic_tasks.cc placement.cc producer_ids.cc reassignments.cc registrations.cc request_limits.cc
       restart_permits.cc user_registry_rules.cc scram_credentials.cc delegation_tokens.cc
       tiered_topics.cc unclean_recovery.cc losses.cc key_growth.cc
       controller.cc
  DEPS broker_metadata kafka_scram)

dohle_test(broker_controller_test
  SRCS acls_test.cc metadata_limits_test.cc
       active_controller_test.cc alter_partition_test.cc broker_sessions_test.cc brokers_test.cc client_quotas_test.cc
       controller_test.cc decision_runner_test.cc elections_test.cc features_test.cc kraft_version_test.cc partition_rules_test.cc
       periodic_tasks_test.cc placement_test.cc reassignments_test.cc request_limits_test.cc restart_permits_test.cc
       scram_credentials_test.cc delegation_tokens_test.cc topics_test.cc user_registry_rules_test.cc
       key_growth_test.cc tiered_topics_test.cc unclean_recovery_test.cc
  DEPS broker_controller env_posix env_sim rapidcheck)

dohle_test(broker_controller_losses_test
  SRCS losses_test.cc
  DEPS broker_controller)
