# Local mode needs only this part, so the kubectl plugin does not link prometheus-cpp.
dohle_library(operator_reflector SRCS reflector.cc reflector_group.cc DEPS k8s)

dohle_library(operator_runtime
  SRCS controller.cc election.cc gated_client.cc leader_election.cc metrics.cc standby_mover.cc work_queue.cc
  DEPS operator_reflector operator_resources http prometheus-cpp::core)

dohle_test(operator_runtime_test
  SRCS election_test.cc work_queue_test.cc
  DEPS operator_runtime env_sim)
