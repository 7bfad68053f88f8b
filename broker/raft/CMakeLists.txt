# The JSON library has the same options here as in the operator, because some tests link both.
dohle_library(broker_raft_json PROFILE plain
  SRCS json_object.cc
  DEPS base nlohmann_json::nlohmann_json)

dohle_library(broker_raft
  SRCS candidate_state.cc divergence.cc election.cc election_delays.cc epoch_limit.cc follower_state.cc
       leader_state.cc membership.cc message_validator.cc own_voter_entry.cc pending_requests.cc replica_tracker.cc
       role_machine.cc types.cc voter_changes.cc voter_delays.cc raft.cc
  DEPS base broker_raft_json)

dohle_library(broker_raft_sim
  SRCS testing/sim_checks.cc testing/sim_cluster.cc testing/sim_log.cc testing/sim_node.cc
  DEPS broker_raft)

dohle_test(broker_raft_test
  SRCS candidate_state_test.cc divergence_test.cc election_delays_test.cc follower_state_test.cc json_object_test.cc
       leader_state_test.cc membership_test.cc message_validator_test.cc own_voter_entry_test.cc
       pending_requests_test.cc scenario_test.cc testing/scenario_harness.cc types_test.cc voter_changes_test.cc voter_delays_test.cc
       raft_failover_test.cc raft_replication_test.cc raft_test.cc raft_upgrade_test.cc raft_validation_test.cc
  DEPS broker_raft_sim rapidcheck)

dohle_test(broker_raft_simulation_test
  SRCS raft_simulation_test.cc
  DEPS broker_raft_sim
  LABELS sim
  TIMEOUT 3600)
