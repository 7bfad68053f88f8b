# A connection to one broker. Replication uses it, so it is optimised for speed.
dohle_library(kafka_connection
  SRCS connection.cc node_client.cc
  DEPS kafka env)

# A client of a whole cluster, and the admin requests that the operator sends.
dohle_library(kafka_client PROFILE compact
  SRCS admin_requests.cc cluster_admin.cc cluster_client.cc group_admin.cc kafka_status.cc log_admin.cc
    config_requests.cc one_record.cc private_call.cc security_admin.cc serving_brokers.cc serving_coordinators.cc
    topic_admin.cc transaction_admin.cc
  DEPS kafka_connection)

# Finds the applications that a growth of a topic would stop.
dohle_library(kafka_topic_readers PROFILE compact
  SRCS topic_readers.cc
  DEPS kafka_client)

dohle_test(kafka_topic_readers_test
  SRCS topic_readers_test.cc
  DEPS kafka_topic_readers env_sim)

dohle_library(kafka_loss_admin PROFILE compact
  SRCS loss_admin.cc
  DEPS kafka_client kafka_loss)

dohle_test(kafka_client_test
  SRCS admin_test.cc cluster_client_test.cc connection_test.cc node_client_test.cc transaction_admin_test.cc
  DEPS kafka_client env_sim)
