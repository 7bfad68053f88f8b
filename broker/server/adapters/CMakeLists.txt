# The adapters that connect the replicas and the coordinators to the rest of the broker.
dohle_library(broker_adapters
  SRCS group_partitions.cc internal_topic_log.cc marker_channel.cc replication_context.cc topic_metrics.cc
       consumer_group_metadata.cc transaction_partitions.cc committed_topic_log.cc
  DEPS broker_config broker_metrics broker_transaction_coordinator broker_replica kafka_client link_messages)

dohle_test(broker_adapters_test
  SRCS consumer_group_metadata_test.cc group_partitions_test.cc marker_channel_test.cc committed_topic_log_test.cc
  DEPS broker_adapters env_sim)
