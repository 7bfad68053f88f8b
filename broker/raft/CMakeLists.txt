dohle_library(broker_raft
  SRCS divergence.cc election.cc epoch_limit.cc flat_json.cc machine.cc machine_responses.cc machine_requests.cc
       machine_roles.cc machine_voters.cc raft.cc replica_tracker.cc types.cc
  DEPS base)

dohle_library(broker_raft_sim
  SRCS testing/sim_checks.cc testing/sim_cluster.cc testing/sim_log.cc testing/sim_network.cc
  DEPS broker_raft)

dohle_test(broker_raft_test
  SRCS divergence_test.cc raft_failover_test.cc raft_replication_test.cc raft_test.cc raft_upgrade_test.cc
       raft_validation_test.cc types_test.cc
  DEPS broker_raft_sim rapidcheck)

dohle_test(broker_raft_simulation_test
  SRCS raft_simulation_test.cc
  DEPS broker_raft_sim
  LABELS sim
  TIMEOUT 3600)
