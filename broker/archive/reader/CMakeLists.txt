# Serves archived records to fetches, searches and recalls.
set(DOHLE_PROFILE broker)
dohle_library(broker_archive_reader
  SRCS archive_reader.cc chunk_access.cc download_cache.cc
  DEPS broker_archive_chunk broker_replica)

dohle_test(broker_archive_reader_test
  SRCS archive_reader_test.cc
  DEPS broker_archive_reader env_sim object_store_sim)
