dohle_library(broker_replica
  SRCS closing_logs.cc leaderless_logs.cc log_compactor.cc log_directories.cc log_maintenance.cc producer_shares.cc
       maintenance_scheduler.cc metadata_changes.cc move_scheduler.cc replica_set.cc unloadable_logs.cc
       log_disposal.cc omitted_logs.cc
       fetcher/fetch_plan.cc fetcher/followed_partitions.cc fetcher/log_truncation.cc
       fetcher/replica_fetcher.cc fetcher/replica_fetchers.cc fetcher/replication_quota.cc
       isr/fetch_waiter.cc isr/replication.cc
       partition/damage_tracker.cc partition/errors.cc partition/fetched_batches.cc
       partition/first_batch_tracker.cc partition/future_replica.cc partition/io_throttle.cc
       partition/leader_state.cc partition/local_log.cc partition/log_flusher.cc partition/log_reader.cc
       partition/partition.cc partition/partition_registry.cc partition/rejected_producers.cc
       partition/replica_follower.cc partition/replica_role.cc partition/restored_log.cc
       partition/copy_source.cc partition/disk_pacer.cc partition/key_gate.cc partition/verification_guards.cc
       repair/replica_rebuilder.cc
       repair/log_scrubber.cc repair/log_verification.cc repair/peer_reader.cc repair/replica_repairer.cc
       repair/peer_survey.cc
       tiered/local_copies.cc tiered/starting_state.cc tiered/tiered_log.cc
  DEPS broker_metadata broker_storage broker_storage_set_aside kafka_client link_broker_messages env)

dohle_test(broker_replica_test
  SRCS closing_logs_test.cc log_compactor_test.cc log_directories_test.cc log_maintenance_test.cc
       metadata_changes_test.cc move_scheduler_test.cc replica_set_test.cc unloadable_logs_test.cc
       log_disposal_test.cc omitted_logs_test.cc
       fetcher/fetch_plan_test.cc fetcher/followed_partitions_test.cc fetcher/log_truncation_test.cc
       fetcher/replica_fetchers_test.cc fetcher/replication_quota_test.cc fetcher/truncation_property_test.cc
       isr/fetch_waiter_test.cc isr/isr_scenario_test.cc isr/replication_property_test.cc
       isr/replication_test.cc
       partition/catch_up_sync_test.cc partition/disk_pacer_test.cc
       partition/damage_tracker_test.cc partition/duplicate_test.cc partition/errors_test.cc
       partition/fetched_batches_test.cc partition/first_batch_tracker_test.cc
       partition/future_replica_test.cc partition/local_log_test.cc partition/log_flusher_test.cc
       partition/log_reader_test.cc partition/partition_lead_test.cc partition/partition_test.cc
       partition/rejected_producers_test.cc partition/remote_read_test.cc partition/replica_follower_test.cc
       partition/replica_role_test.cc partition/uncommitted_appends_test.cc
       partition/key_gate_test.cc partition/restored_log_test.cc partition/verification_guards_test.cc
       repair/replica_rebuilder_test.cc repair/replica_repairer_test.cc
       tiered/starting_state_test.cc tiered/tiered_log_test.cc
  DEPS broker_replica broker_storage_set_aside env_posix env_sim)

dohle_library(broker_replica_loss PROFILE broker_compact
  SRCS loss/findings.cc loss/flushed_topics.cc loss/loss_watcher.cc
  DEPS broker_replica broker_storage_set_aside)

dohle_test(broker_replica_loss_test
  SRCS loss/findings_test.cc loss/loss_watcher_test.cc
  DEPS broker_replica_loss env_posix)
