# The handlers of the Kafka APIs. Each file adds the rows for its APIs to the ApiTable.
dohle_library(broker_handlers
  SRCS fetch.cc find_coordinator.cc group_apis.cc log_offset_apis.cc metadata.cc metadata_lookup.cc participant_apis.cc
       produce.cc produce_validator.cc producer_apis.cc share_fetch.cc share_state_apis.cc transaction_apis.cc
  DEPS broker_api broker_participant broker_dynamic_config broker_share_coordinator broker_share_fetch broker_tls
       kafka_lag regex)

# These APIs are rare, so their handlers are optimised for size.
dohle_library(broker_admin_handlers PROFILE broker_compact
  SRCS acl_apis.cc alter_config_apis.cc client_metrics_apis.cc client_quota_apis.cc cluster_apis.cc controller_apis.cc
       cordon_changes.cc delegation_token_apis.cc describe_config_apis.cc log_dir_apis.cc quorum_apis.cc security_apis.cc
       private_services.cc share_group_apis.cc stored_records.cc streams_group_apis.cc topic_apis.cc topic_mutations.cc
  DEPS broker_client_metrics broker_handlers broker_replica_loss)

dohle_test(broker_handlers_test
  SRCS metadata_test.cc replication_test.cc served_replication_test.cc throttled_fetch_test.cc
       transactional_produce_test.cc
  DEPS broker_admin_handlers env_sim)
