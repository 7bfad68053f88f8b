# Pure functions that compute the size of volumes and plan their expansion and replacement.
dohle_library(reconcile_volumes
  SRCS claim.cc volume_replacement.cc resize.cc volume_size.cc
  DEPS k8s operator_api operator_resources)

dohle_test(reconcile_volumes_test
  SRCS volume_replacement_test.cc resize_test.cc volume_size_test.cc
  DEPS reconcile_volumes)
