set(DOHLE_PROFILE operator)

# Tests the operator's Topic handling against a real broker and the in-memory API store, in the simulator.
dohle_test(topics_test
  SRCS admin_test.cc controller_test.cc reconciler_test.cc throttle_test.cc topics_fixture.cc
  DEPS operator operator_api_fixture sim_workload
  LABELS sim
  TIMEOUT 3600)

# This test is skipped unless DOHLE_TEST_BOOTSTRAP names a cluster.
dohle_test(kafka_admin_live_test SRCS live_test.cc DEPS kafka_client env_posix)
