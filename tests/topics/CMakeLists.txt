set(DOHLE_PROFILE operator)

# The operator's topics against a real broker and a real API store, in a simulated world.
dohle_test(topics_test
  SRCS admin_test.cc controller_test.cc reconciler_test.cc throttle_test.cc world.cc
  DEPS operator operator_api_world sim_workload
  LABELS sim
  TIMEOUT 600)

# Skipped but where DOHLE_TEST_BOOTSTRAP names a cluster.
dohle_test(kafka_admin_live_test SRCS live_test.cc DEPS kafka_client env_posix)
