dohle_library(broker_coordinator
  SRCS group.cc group_admission.cc group_budget.cc group_coordinator.cc group_coordinator_offsets.cc group_filter.cc group_offsets.cc
    group_records.cc group_shard.cc group_shard_replay.cc
    growth_announcements.cc membership.cc membership_join.cc membership_sync.cc offset_store.cc responses.cc shard_batches.cc shard_core.cc
    shard_driver.cc subscribed_topics.cc timer_queue.cc
  DEPS kafka env base)

dohle_test(broker_coordinator_test
  SRCS group_budget_test.cc group_coordinator_test.cc growth_announcements_test.cc replay_test.cc scenario_test.cc
    testing/shard_harness.cc testing/shard_text.cc
  DEPS broker_coordinator env_posix env_sim)

dohle_program(broker_coordinator_bench ON_REQUEST
  SRCS coordinator_bench.cc testing/shard_harness.cc testing/shard_text.cc
  DEPS broker_coordinator benchmark benchmark_main)
