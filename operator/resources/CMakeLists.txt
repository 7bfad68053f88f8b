dohle_library(operator_resources
  SRCS broker_config.cc canonical_spec.cc live_config.cc pod_settings.cc objects.cc pod.cc pod_parts.cc quorum.cc services.cc cluster_context.cc
       link_config.cc node_fit.cc object_storage_config.cc pod_overrides.cc routes.cc security_config.cc
  DEPS k8s operator_api)

dohle_test(operator_resources_test
  SRCS pod_settings_test.cc objects_test.cc quorum_test.cc pod_overrides_test.cc services_test.cc security_config_test.cc
       link_config_test.cc node_fit_test.cc object_storage_config_test.cc
  DEPS operator_resources)
