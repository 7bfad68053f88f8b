# Pure functions that apply spec.config without restarts.
dohle_library(reconcile_config
  SRCS live_config_plan.cc replication_defaults.cc
  DEPS reconcile_membership)

dohle_test(reconcile_config_test
  SRCS live_config_plan_test.cc omitted_fields_test.cc
  DEPS reconcile_config)
