# Pure functions that compute the size of volumes and plan their expansion and replacement.
dohle_library(reconcile_volumes
  SRCS claim.cc resize.cc volume_replacement.cc volume_size.cc volume_steps.cc
  DEPS reconcile_plan)

dohle_test(reconcile_volumes_test
  SRCS resize_test.cc volume_replacement_test.cc volume_size_test.cc
  DEPS reconcile_volumes)
