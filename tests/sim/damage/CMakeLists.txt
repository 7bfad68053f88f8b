dohle_library(sim_damage PROFILE broker_compact
  SRCS auditor.cc combination.cc disk_image.cc ledger.cc requests.cc scenario.cc stopped_cluster.cc
  DEPS sim_transactions)

dohle_test(sim_damage_test SRCS damage_test.cc DEPS sim_allocator sim_damage LABELS sim TIMEOUT 7200)
dohle_test(sim_rollback_test SRCS rollback_test.cc DEPS broker_archive_history sim_damage)
