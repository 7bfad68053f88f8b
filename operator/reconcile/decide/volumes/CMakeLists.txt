# Computes the size of volumes, and plans their expansion, protection and replacement.
dohle_library(reconcile_volumes
  SRCS deleted_claims.cc replacement_stages.cc resize.cc storage_state.cc unbound_claims.cc
       volume_approval.cc volume_replacement.cc volume_size.cc volume_steps.cc volume_trial.cc
  DEPS reconcile_plan)

dohle_test(reconcile_volumes_test
  SRCS resize_test.cc storage_state_test.cc volume_replacement_test.cc volume_size_test.cc
  DEPS reconcile_volumes)
