# Pure functions that read the state of a Cluster from its resource, its Pods and its claims.
dohle_library(reconcile_state
  SRCS claim.cc cluster_resource.cc existing_settings.cc internal_tls.cc internal_topics.cc kept_config.cc
       live_objects.cc omitted_fields.cc node.cc pod_state.cc timed_object.cc
  DEPS reconcile_ownership operator_resources reconcile_kafka)

dohle_test(reconcile_state_test
  SRCS internal_topics_test.cc timed_object_test.cc
  DEPS reconcile_state)
