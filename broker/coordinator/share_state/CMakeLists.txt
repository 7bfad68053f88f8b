# The share coordinator, which stores the state of share partitions in __share_group_state.
dohle_library(broker_share_coordinator
  SRCS share_coordinator.cc share_state_records.cc share_state_shard.cc share_state_transitions.cc
  DEPS broker_coordinator broker_share_persister)

dohle_test(broker_share_coordinator_test
  SRCS share_state_shard_test.cc
  DEPS broker_share_coordinator)

dohle_fuzz(share_state_fuzz SRCS share_state_fuzz.cc DEPS broker_share_coordinator)
