dohle_library(broker_replica
  SRCS first_batch_tracker.cc closing_logs.cc fetch_plan.cc fetch_waiter.cc maintenance.cc partition.cc partition_follow.cc partition_lead.cc
       partition_move.cc partition_registry.cc partition_upkeep.cc rejected_producers.cc replica_fetcher.cc replica_fetcher_truncate.cc replica_fetchers.cc
       replica_set.cc replica_set_disks.cc replica_set_moves.cc replica_set_publish.cc replication.cc replication_quota.cc warm_up.cc
       damage_tracker.cc fetched_batches.cc io_throttle.cc log_scrubber.cc log_verification.cc peer_reader.cc replica_repairer.cc
  DEPS broker_metadata broker_storage kafka_client env)

dohle_test(broker_replica_test
  SRCS first_batch_tracker_test.cc closing_logs_test.cc duplicate_test.cc fetch_plan_test.cc fetch_waiter_test.cc partition_lead_test.cc partition_readers_test.cc partition_test.cc
       rejected_producers_test.cc replica_checkpoints_test.cc replica_copies_test.cc replica_fetchers_test.cc replica_moves_test.cc replica_set_test.cc replication_property_test.cc replication_quota_test.cc
       replication_test.cc truncation_property_test.cc uncommitted_appends_test.cc
       damage_tracker_test.cc fetched_batches_test.cc replica_repairer_test.cc
  DEPS broker_replica env_posix env_sim)
