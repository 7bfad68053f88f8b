dohle_library(broker_archive_catalog PROFILE compact
  SRCS archived_metadata.cc restore_state.cc backup_change.cc catalog.cc log_change.cc retention_defaults.cc
       stored_objects.cc
  DEPS backup_messages kafka_settings broker_metadata)

dohle_test(broker_archive_catalog_test
  SRCS backup_change_test.cc log_change_test.cc
  DEPS broker_archive_catalog)
