dohle_library(sim_tiering PROFILE broker_compact SRCS administrator.cc reader.cc scenario.cc
  DEPS sim_disk_loss sim_transactions)
