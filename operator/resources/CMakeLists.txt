dohle_library(operator_resources
  SRCS broker_config.cc canonical_spec.cc controller_pod.cc live_config.cc made_of.cc objects.cc pod.cc pod_parts.cc quorum.cc services.cc subject.cc
  DEPS k8s operator_api)

dohle_test(operator_resources_test
  SRCS made_of_test.cc objects_test.cc quorum_test.cc
  DEPS operator_resources)
