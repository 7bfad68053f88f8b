set(DOHLE_PROFILE broker)

# The simulations allocate heavily, and they take about 25% longer with the C library's allocator, which suits
# the broker better. Sanitizer and fuzzing builds have their own allocator.
add_library(sim_allocator INTERFACE)
if(NOT DOHLE_SANITIZE AND NOT DOHLE_FUZZ)
  target_sources(sim_allocator INTERFACE allocator.cc)
  target_link_libraries(sim_allocator INTERFACE PkgConfig::JEMALLOC)
endif()

dohle_library(sim_workload PROFILE broker_compact
  SRCS admin.cc archive.cc checkers.cc client.cc cluster.cc consumer.cc control.cc faults.cc group_member.cc
    hostile_client.cc hostile_requests.cc producer.cc quorum.cc reassigner.cc replicas.cc scenario.cc
    request_duplicator.cc voters.cc
  DEPS broker broker_archive_journal kafka_client env_sim object_store_sim)
dohle_library(sim_disk_loss PROFILE broker_compact SRCS disk_loss.cc DEPS sim_workload)
add_subdirectory(groups)
add_subdirectory(transactions)
add_subdirectory(shares)
add_subdirectory(damage)
add_subdirectory(tiering)
add_subdirectory(backup)
add_subdirectory(compaction)

dohle_test(sim_test SRCS sim_test.cc DEPS sim_allocator sim_backup sim_compaction sim_groups sim_shares sim_tiering LABELS sim TIMEOUT 10800)
dohle_test(sim_rules_test SRCS sim_rules_test.cc DEPS sim_allocator sim_backup sim_compaction sim_groups sim_shares sim_tiering LABELS sim long TIMEOUT 3600)
dohle_test(sim_checkers_test SRCS checkers_test.cc DEPS sim_workload)
dohle_test(sim_replacement_test SRCS replacement_test.cc DEPS sim_workload LABELS sim TIMEOUT 3600)
dohle_test(sim_cluster_test SRCS cluster_test.cc format_level_test.cc share_start_test.cc DEPS sim_damage sim_workload)
