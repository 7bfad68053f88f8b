dohle_library(sim_compaction PROFILE broker_compact SRCS checker.cc scenario.cc DEPS sim_transactions)
