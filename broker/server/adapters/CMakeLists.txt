# The adapters that connect the replicas and the group coordinator to the rest of the broker.
dohle_library(broker_adapters
  SRCS group_partitions.cc replication_context.cc topic_metrics.cc
  DEPS broker_config broker_metrics broker_coordinator broker_replica)

dohle_test(broker_adapters_test
  SRCS group_partitions_test.cc
  DEPS broker_adapters env_sim)
