dohle_library(broker_archive_restore_control PROFILE broker_compact
  SRCS backup_service.cc cluster_decisions.cc cluster_restorer.cc older_metadata.cc restore_plan.cc
       topic_decisions.cc
  DEPS broker_archive_history broker_archive_journal)

dohle_fuzz(restore_formats_fuzz SRCS restore_formats_fuzz.cc DEPS broker_archive_catalog)

dohle_test(broker_archive_restore_control_test
  SRCS restore_control_test.cc
  DEPS broker_archive_restore_control env_sim)
