# What speaks to brokers: the operator, and tests.
dohle_library(kafka_client
  SRCS admin.cc admin_groups.cc admin_offsets.cc cluster_admin.cc cluster_client.cc connection.cc kafka_status.cc one_record.cc
       member_topics.cc
  DEPS kafka env)

dohle_test(kafka_client_test
  SRCS admin_test.cc cluster_client_test.cc connection_test.cc
  DEPS kafka_client env_sim)
