dohle_library(sim_backup PROFILE broker_compact
  SRCS checker.cc clients.cc damage.cc leaks.cc points.cc reader.cc restores.cc scenario.cc
  DEPS backup_messages broker_archive_history sim_disk_loss sim_transactions)

dohle_test(sim_backup_checker_test SRCS checker_test.cc DEPS sim_backup)
