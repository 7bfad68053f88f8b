# The durable state of share partitions: its types, the rules for merging it, and the interface that stores it.
dohle_library(broker_share_persister
  SRCS state_merge.cc
  DEPS kafka env base)

dohle_test(broker_share_persister_test
  SRCS state_merge_test.cc
  DEPS broker_share_persister)
