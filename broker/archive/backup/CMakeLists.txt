# Samples the logs that a broker leads, and uploads their records for the backup.
dohle_library(broker_archive_backup PROFILE broker_compact
  SRCS backup_uploader.cc leader_backup.cc log_export.cc pack_writer.cc planner.cc
  DEPS broker_archive_tiering)

dohle_test(broker_archive_backup_test
  SRCS backup_uploader_test.cc planner_test.cc
  DEPS broker_archive_backup env_sim object_store_sim)
