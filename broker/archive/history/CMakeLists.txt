dohle_library(broker_archive_history PROFILE broker_compact
  SRCS history.cc verify.cc
  DEPS broker_archive_chunk broker_archive_journal)

dohle_test(broker_archive_history_test
  SRCS history_test.cc
  DEPS broker_archive_history env_sim object_store_sim)
