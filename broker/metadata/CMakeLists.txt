dohle_library(broker_metadata
  SRCS batch_checks.cc control_history.cc control_records.cc delta.cc endpoint_of.cc format.cc image.cc image_writer.cc kraft_log.cc kraft_log_load.cc kraft_log_publish.cc
       kraft_log_snapshots.cc log_repair.cc log_replay.cc metadata_store.cc metadata_version.cc own_registration.cc quorum_member_log.cc quorum_messages.cc quorum_peers.cc
       quorum_server.cc quorum_server_voters.cc record_identity.cc snapshot.cc topic_name.cc
  LARGE_SRCS quorum_follower.cc quorum_member.cc
  DEPS broker_raft broker_storage kafka_client kafka env base)

dohle_test(broker_metadata_test
  SRCS control_history_test.cc control_records_test.cc delta_test.cc metadata_store_test.cc own_registration_test.cc persistent_map_test.cc quorum_messages_test.cc recent_latency_test.cc snapshot_test.cc
  DEPS broker_metadata env_sim env_posix rapidcheck)

dohle_test(broker_metadata_crash_test
  SRCS kraft_log_crash_test.cc
  DEPS broker_metadata env_sim)

dohle_test(broker_metadata_cluster_test
  SRCS batch_checks_test.cc kraft_log_cluster_test.cc kraft_log_disk_test.cc log_repair_test.cc testing/test_quorum.cc
  DEPS broker_metadata env_sim)
