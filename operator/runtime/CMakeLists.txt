dohle_library(operator_runtime
  SRCS controller.cc election.cc gated_client.cc leader_election.cc metrics.cc reflector.cc work_queue.cc
  DEPS k8s operator_api http prometheus-cpp::core)

dohle_test(operator_runtime_test
  SRCS election_test.cc work_queue_test.cc
  DEPS operator_runtime env_sim)
