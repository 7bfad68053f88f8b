# The listeners, the connections with their memory, and the dispatcher.
dohle_library(broker_network
  SRCS background_dispatch.cc client_connection.cc connection_quotas.cc connection_rate.cc connection_usage.cc dispatcher.cc
       eviction_policy.cc frame_reader.cc kafka_server.cc memory_account.cc memory_budget.cc message_codec.cc
       request_context.cc response_pieces.cc
  DEPS kafka env broker_metrics)

dohle_test(broker_network_test
  SRCS client_connection_test.cc connection_rate_test.cc eviction_policy_test.cc frame_reader_test.cc
       connection_usage_test.cc kafka_server_test.cc memory_budget_test.cc
  DEPS broker_network env_posix env_sim)
