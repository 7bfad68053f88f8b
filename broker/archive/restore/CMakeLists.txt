# Reads a backup, fills the partitions of restored topics, and imports the offsets of their groups.
dohle_library(broker_archive_restore PROFILE broker_compact
  SRCS backup_reader.cc metadata_barrier.cc offset_import.cc partition_fill.cc restorer.cc
  DEPS broker_archive_chunk broker_archive_history broker_share_coordinator broker_replica)

dohle_test(broker_archive_restore_test
  SRCS metadata_barrier_test.cc restore_test.cc
  DEPS broker_archive_restore env_sim object_store_sim)
