# The client quotas: which limit applies to a client, how much the client has used, and how long it must wait.
dohle_library(broker_quotas
  SRCS client_quotas.cc quota_sensor.cc quota_table.cc request_quota.cc sampled_rate.cc sensor_pool.cc
  DEPS broker_metadata broker_metrics)

dohle_test(broker_quotas_test
  SRCS client_quotas_test.cc quota_table_test.cc sampled_rate_test.cc
  DEPS broker_quotas)
