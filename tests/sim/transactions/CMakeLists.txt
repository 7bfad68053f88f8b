dohle_library(sim_transactions PROFILE broker_compact
  SRCS checkers.cc copier.cc disruptor.cc history.cc inspector.cc log_checkers.cc producer.cc reader.cc scenario.cc
    writer.cc
  DEPS sim_workload)

dohle_test(sim_transaction_checkers_test SRCS checkers_test.cc DEPS sim_transactions)
