# The transaction coordinator.
dohle_library(broker_transaction_coordinator
  SRCS marker_sender.cc transaction_coordinator.cc transaction_runtime.cc transaction_shard.cc transaction_state.cc
    transaction_table.cc transaction_transitions.cc waiting_requests.cc
  DEPS broker_coordinator)

dohle_test(broker_transaction_coordinator_test
  SRCS testing/transaction_harness.cc transaction_coordinator_test.cc transaction_scenario_test.cc
    transaction_state_test.cc
  DEPS broker_transaction_coordinator env_posix env_sim)
