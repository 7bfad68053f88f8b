# The handlers of the Kafka APIs. Each file adds the rows for its APIs to the ApiTable.
dohle_library(broker_handlers
  SRCS acl_apis.cc participant_apis.cc
       alter_config_apis.cc client_quota_apis.cc cluster_apis.cc controller_apis.cc describe_config_apis.cc fetch.cc
       group_apis.cc log_dir_apis.cc log_offset_apis.cc metadata.cc metadata_lookup.cc produce.cc produce_validator.cc
       producer_apis.cc quorum_apis.cc security_apis.cc stored_records.cc topic_apis.cc transaction_apis.cc
       delegation_token_apis.cc find_coordinator.cc topic_mutations.cc cordon_changes.cc
  DEPS broker_api broker_participant broker_dynamic_config broker_fetch broker_tls regex)

dohle_test(broker_handlers_test
  SRCS metadata_test.cc replication_test.cc served_replication_test.cc throttled_fetch_test.cc
       transactional_produce_test.cc
  DEPS broker_handlers env_sim)
