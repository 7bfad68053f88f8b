# Pure logic that chooses the brokers to restart next in a rolling restart.
dohle_library(reconcile_rolling
  SRCS roll_plan.cc roll_health.cc wave.cc
  DEPS base)

dohle_test(reconcile_rolling_test
  SRCS roll_plan_test.cc roll_health_test.cc wave_test.cc roll_property_test.cc
  DEPS reconcile_rolling)
