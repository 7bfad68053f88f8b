add_subdirectory(config)
add_subdirectory(metrics)
add_subdirectory(handlers)

# The listeners, the connections and the dispatcher. The handlers of the APIs are in handlers/.
dohle_library(broker_connections
  SRCS background_dispatch.cc client_connection.cc connection_quotas.cc connection_rate.cc dispatcher.cc error_mapping.cc
       eviction_policy.cc fetch_session.cc fetch_session_use.cc frame_reader.cc kafka_server.cc memory_account.cc memory_budget.cc request_context.cc
  DEPS kafka env broker_metrics broker_replica)

dohle_test(broker_connections_test
  SRCS client_connection_test.cc connection_rate_test.cc eviction_policy_test.cc fetch_session_test.cc frame_reader_test.cc
       kafka_server_test.cc memory_budget_test.cc
  DEPS broker_connections env_posix env_sim)

# The services that the request handlers use.
dohle_library(broker_services
  SRCS alter_checks.cc alter_partition_sender.cc auto_topic_creation.cc awaited_heartbeats.cc broker_config_view.cc config_validator.cc
       controller_lifecycle.cc departed_brokers.cc failure_detector.cc forwarding.cc group_partitions.cc live_config.cc
       loggers.cc metadata_lookup.cc producer_id_allocator.cc read_replica.cc registration.cc replication_context.cc suspected_brokers.cc
       topic_log_config.cc topic_metrics.cc stored_config_monitor.cc stored_records.cc
       fair_worker_pool.cc produce_validator.cc request_entries.cc large_requests.cc
  LARGE_SRCS controller_channel.cc
  DEPS broker_config broker_controller broker_coordinator broker_replica broker_connections kafka_client)

dohle_test(broker_services_test
  SRCS departed_brokers_test.cc fair_worker_pool_test.cc group_partitions_test.cc loggers_test.cc read_replica_test.cc suspected_brokers_test.cc
  DEPS broker_services env_sim)

dohle_test(broker_controller_channel_test
  SRCS controller_channel_test.cc failure_detector_test.cc forwarding_test.cc registration_test.cc
  DEPS broker_services env_sim env_posix)

# The HTTP endpoint for metrics and health probes.
dohle_library(broker_admin
  SRCS admin_endpoint.cc broker_metrics_source.cc group_lag_monitor.cc
  DEPS http broker_metrics broker_services broker_connections)

dohle_test(broker_admin_test
  SRCS admin_endpoint_test.cc broker_metrics_source_test.cc
  DEPS broker_admin env_posix)

dohle_library(broker_server
  DEPS broker_handlers broker_services broker_connections broker_admin)
