# The leaders' part of the link, which copies the records.
dohle_library(broker_link_copy PROFILE broker_compact
  SRCS copier.cc copy_state.cc source_fetcher.cc source_lookup.cc
  DEPS broker_link broker_replica)

dohle_test(broker_link_copy_test SRCS copy_state_test.cc DEPS broker_link_copy)
