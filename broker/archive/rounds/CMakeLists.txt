# Takes the consistent cuts of the backup, commits them as restore points, and publishes their metrics.
dohle_library(broker_archive_rounds PROFILE broker_compact
  SRCS backup_metrics.cc round.cc round_leader.cc round_member.cc round_messages.cc
  DEPS broker_archive_journal broker_metrics broker_replica)

dohle_test(broker_archive_rounds_test
  SRCS round_member_test.cc round_test.cc
  DEPS broker_archive_rounds env_sim)
