# A connection to one broker. Replication uses it, so it is optimised for speed.
dohle_library(kafka_connection
  SRCS connection.cc
  DEPS kafka env)

# A client of a whole cluster, and the admin requests that the operator sends.
dohle_library(kafka_client PROFILE compact
  SRCS admin.cc admin_groups.cc admin_offsets.cc cluster_admin.cc cluster_client.cc kafka_status.cc member_topics.cc one_record.cc
  DEPS kafka_connection)

dohle_test(kafka_client_test
  SRCS admin_test.cc cluster_client_test.cc connection_test.cc
  DEPS kafka_client env_sim)
