dohle_library(broker_replica
  SRCS local_log.cc leader_state.cc replica_role.cc log_flusher.cc log_move.cc replica_follower.cc log_reader.cc partition.cc
       partition_registry.cc replication.cc rejected_producers.cc first_batch_tracker.cc fetch_waiter.cc fetched_batches.cc
       replica_set.cc metadata_changes.cc unloadable_logs.cc log_directories.cc closing_logs.cc log_mover.cc
       log_maintenance.cc log_compactor.cc maintenance.cc io_throttle.cc replication_quota.cc
       fetch_plan.cc log_truncation.cc followed_partitions.cc replica_fetcher.cc replica_fetchers.cc
       damage_tracker.cc log_scrubber.cc log_verification.cc peer_reader.cc replica_repairer.cc verification_guards.cc
       leaderless_logs.cc key_scan.cc
  DEPS broker_metadata broker_storage kafka_client env)

dohle_test(broker_replica_test
  SRCS closing_logs_test.cc damage_tracker_test.cc duplicate_test.cc fetch_plan_test.cc fetch_waiter_test.cc
       fetched_batches_test.cc first_batch_tracker_test.cc followed_partitions_test.cc isr_scenario_test.cc
       local_log_test.cc log_compactor_test.cc log_directories_test.cc log_flusher_test.cc
       log_maintenance_test.cc log_move_test.cc log_mover_test.cc log_reader_test.cc log_truncation_test.cc
       metadata_changes_test.cc partition_lead_test.cc partition_test.cc rejected_producers_test.cc
       replica_fetchers_test.cc replica_follower_test.cc replica_repairer_test.cc replica_role_test.cc
       replica_set_test.cc replication_property_test.cc replication_quota_test.cc replication_test.cc
       truncation_property_test.cc uncommitted_appends_test.cc unloadable_logs_test.cc verification_guards_test.cc
  DEPS broker_replica env_posix env_sim)
