dohle_library(sim_groups PROFILE broker_compact
  SRCS application.cc checkers.cc classic_membership.cc consumer_membership.cc member.cc scenario.cc
    streams_membership.cc topics.cc
  DEPS sim_workload)

dohle_test(sim_group_checkers_test SRCS checkers_test.cc DEPS sim_groups)
