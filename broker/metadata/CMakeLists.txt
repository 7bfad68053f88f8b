dohle_library(broker_metadata
  SRCS acls_image.cc control_records.cc delta.cc endpoint_of.cc format.cc image.cc image_writer.cc log_replay.cc
       metadata_version.cc own_registration.cc record_identity.cc snapshot.cc topic_name.cc
       quorum/batch_checks.cc quorum/control_history.cc quorum/log_repair.cc quorum/metadata_store.cc
       quorum/quorum_log.cc quorum/waiting_fetches.cc quorum/election_requests.cc quorum/fetch_handlers.cc
       quorum/quorum_follower.cc quorum/quorum_member.cc quorum/quorum_peers.cc quorum/quorum_server.cc
       quorum/voter_change_handlers.cc quorum/wire_format.cc quorum/log_inspection.cc quorum/progress_file.cc
       log/commit_waiters.cc log/image_builder.cc log/kraft_log.cc log/leader_notifier.cc
       log/quorum_recovery.cc recovered_image.cc
  DEPS broker_raft broker_storage kafka_client kafka kafka_loss recovery env base)

dohle_test(broker_metadata_test
  SRCS control_records_test.cc delta_test.cc own_registration_test.cc persistent_map_test.cc snapshot_test.cc
       preservation_test.cc quorum/control_history_test.cc quorum/metadata_store_test.cc quorum/quorum_log_test.cc
       quorum/unanswered_fetches_test.cc quorum/waiting_fetches_test.cc quorum/wire_format_test.cc
       log/commit_waiters_test.cc log/image_builder_test.cc log/leader_notifier_test.cc log/recent_latency_test.cc
       log/snapshot_schedule_test.cc
  DEPS broker_metadata env_sim env_posix rapidcheck)

dohle_test(broker_metadata_crash_test
  SRCS log/kraft_log_crash_test.cc
  DEPS broker_metadata env_sim)

dohle_test(broker_metadata_cluster_test
  SRCS log/kraft_log_cluster_test.cc log/kraft_log_disk_test.cc quorum/batch_checks_test.cc
       log/kraft_log_damage_test.cc quorum/log_repair_test.cc testing/test_quorum.cc
  DEPS broker_metadata env_sim)
