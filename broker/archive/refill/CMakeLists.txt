# Gives an uncleanly elected leader the committed records that only the bucket has.
dohle_library(broker_archive_refill PROFILE broker_compact
  SRCS partition_refill.cc refill_plan.cc refiller.cc upload_bounds.cc
  DEPS broker_archive_journal broker_archive_restore broker_archive_tiering)

dohle_test(broker_archive_refill_test
  SRCS refill_test.cc
  DEPS broker_archive_refill env_sim object_store_sim)
