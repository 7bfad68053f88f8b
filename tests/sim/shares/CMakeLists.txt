dohle_library(sim_shares PROFILE broker_compact
  SRCS checkers.cc consumer.cc observer.cc records.cc scenario.cc session.cc
  DEPS sim_groups sim_transactions)

dohle_test(sim_share_checkers_test SRCS checkers_test.cc DEPS sim_shares)
