# Detects failures of nodes and plans their repair.
dohle_library(reconcile_healing
  SRCS heal_plan.cc heal_steps.cc healing_tracker.cc node_states.cc wipe_history.cc
  DEPS reconcile_membership)

dohle_test(reconcile_healing_test
  SRCS heal_plan_test.cc heal_steps_test.cc healing_tracker_test.cc
  DEPS reconcile_healing)
