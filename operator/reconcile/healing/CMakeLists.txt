# Pure logic that detects broker failures and plans their repair.
dohle_library(reconcile_healing
  SRCS heal_plan.cc heal_safety.cc healing_tracker.cc
  DEPS base operator_api)

dohle_test(reconcile_healing_test
  SRCS heal_plan_test.cc healing_tracker_test.cc
  DEPS reconcile_healing)
