add_subdirectory(config)
add_subdirectory(metrics)
add_subdirectory(handlers)

# The listeners, the connections and the dispatcher. The handlers of the APIs are in handlers/.
dohle_library(broker_connections
  SRCS network/background_dispatch.cc network/client_connection.cc network/connection_quotas.cc network/connection_rate.cc network/dispatcher.cc api/error_mapping.cc
       network/eviction_policy.cc fetch/fetch_session.cc fetch/fetch_session_use.cc network/frame_reader.cc network/kafka_server.cc network/memory_account.cc network/memory_budget.cc network/request_context.cc
  DEPS kafka env broker_metrics broker_replica)

dohle_test(broker_connections_test
  SRCS network/client_connection_test.cc network/connection_rate_test.cc network/eviction_policy_test.cc fetch/fetch_session_test.cc network/frame_reader_test.cc
       network/kafka_server_test.cc network/memory_budget_test.cc
  DEPS broker_connections env_posix env_sim)

# The services that the request handlers use.
dohle_library(broker_services
  SRCS node/alter_partition_sender.cc node/auto_topic_creation.cc node/awaited_heartbeats.cc dynamic_config/broker_config_view.cc dynamic_config/config_validator.cc
       node/controller_lifecycle.cc node/departed_brokers.cc node/failure_detector.cc api/forwarding.cc adapters/group_partitions.cc dynamic_config/live_config.cc
       dynamic_config/loggers.cc node/producer_id_allocator.cc fetch/read_replica.cc node/registration.cc adapters/replication_context.cc node/suspected_brokers.cc
       dynamic_config/topic_log_config.cc adapters/topic_metrics.cc dynamic_config/stored_config_monitor.cc
       api/fair_worker_pool.cc api/request_entries.cc api/large_requests.cc
  LARGE_SRCS node/controller_channel.cc
  DEPS broker_config broker_controller broker_coordinator broker_replica broker_connections kafka_client)

dohle_test(broker_services_test
  SRCS node/departed_brokers_test.cc api/fair_worker_pool_test.cc adapters/group_partitions_test.cc dynamic_config/loggers_test.cc fetch/read_replica_test.cc node/suspected_brokers_test.cc
  DEPS broker_services env_sim)

dohle_test(broker_controller_channel_test
  SRCS node/controller_channel_test.cc node/failure_detector_test.cc api/forwarding_test.cc node/registration_test.cc
  DEPS broker_services env_sim env_posix)

# The HTTP endpoint for metrics and health probes.
dohle_library(broker_admin
  SRCS monitoring/admin_endpoint.cc monitoring/broker_metrics_source.cc monitoring/group_lag_monitor.cc
  DEPS http broker_metrics broker_services broker_connections)

dohle_test(broker_admin_test
  SRCS monitoring/admin_endpoint_test.cc monitoring/broker_metrics_source_test.cc
  DEPS broker_admin env_posix)

dohle_library(broker_server
  DEPS broker_handlers broker_services broker_connections broker_admin)
