dohle_library(broker_archive_catalog PROFILE compact
  SRCS catalog.cc log_change.cc
  DEPS broker_metadata)

dohle_test(broker_archive_catalog_test
  SRCS log_change_test.cc
  DEPS broker_archive_catalog)
