# Moves Pods that share a Kubernetes Node to a free one.
dohle_library(reconcile_spreading
  SRCS node_fit.cc spread_finder.cc spread_steps.cc
  DEPS reconcile_membership)

dohle_test(reconcile_spreading_test
  SRCS node_fit_test.cc
  DEPS reconcile_spreading)
