dohle_library(broker_coordinator
  SRCS group_coordinator.cc group_filter.cc group_offsets.cc group_replay.cc group_shard.cc
    offset_fold.cc offset_requests.cc classic/classic_group.cc
    classic/classic_join.cc classic/classic_membership.cc classic/classic_records.cc classic/classic_sync.cc
    classic/pending_members.cc consumer/consumer_describe.cc consumer/consumer_group.cc
    consumer/consumer_heartbeat.cc consumer/consumer_member.cc
    consumer/consumer_membership.cc consumer/consumer_records.cc
    consumer/embedded_protocol.cc consumer/group_converter.cc
    consumer/heartbeat_request.cc consumer/mixed_membership.cc
    consumer/regex_subscriptions.cc membership/epoch_group.cc membership/epoch_kind.cc
    membership/child_gate.cc membership/heartbeat_interval.cc membership/member_records.cc
    share_requests.cc share/share_group.cc share/share_heartbeat.cc share/share_membership.cc
    share/share_state_job.cc share/share_states.cc
    runtime/shard_loader.cc runtime/write_queue.cc state/group.cc state/group_admission.cc
    state/group_budget.cc state/group_records.cc state/growth_announcements.cc state/offset_store.cc
    state/child_admission.cc state/pending_offsets.cc state/responses.cc state/shard_core.cc
    state/timer_queue.cc streams/configured_topology.cc streams/streams_describe.cc streams/streams_group.cc
    streams/streams_heartbeat.cc streams/streams_membership.cc streams/streams_records.cc streams/streams_request.cc
    streams/task_assignor.cc streams/topology.cc
  DEPS broker_assignors kafka regex env base)

dohle_test(broker_coordinator_test
  SRCS classic_membership_test.cc group_budget_test.cc group_coordinator_test.cc growth_announcements_test.cc
    consumer_heartbeat_test.cc regex_subscriptions_test.cc testing/consumer_harness.cc
    share_groups_test.cc testing/share_harness.cc streams_groups_test.cc streams/task_assignor_test.cc
    offset_import_test.cc offset_requests_test.cc pending_offsets_test.cc replay_test.cc runtime/pending_writes_test.cc runtime/write_queue_test.cc
    key_order_test.cc compaction_test.cc group_kind_test.cc consumer_records_test.cc consumer_replay_test.cc
    scenario_test.cc shard_driver_test.cc testing/consumer_text.cc testing/shard_harness.cc testing/shard_text.cc
  DEPS broker_coordinator broker_share_persister env_posix env_sim
  TIMEOUT 900)

dohle_fuzz(group_shard_fuzz SRCS group_shard_fuzz.cc DEPS broker_coordinator)

dohle_program(broker_coordinator_bench ON_REQUEST
  SRCS coordinator_bench.cc testing/consumer_text.cc testing/shard_harness.cc testing/shard_text.cc
  DEPS broker_coordinator benchmark benchmark_main)
