# This library holds the table of APIs and the shared code for forwarding, error codes, limits and worker threads.
dohle_library(broker_api
  SRCS access.cc api_table.cc error_mapping.cc fair_worker_pool.cc forwarding.cc local_partitions.cc request_entries.cc
       throttling.cc
  DEPS broker_authorizer broker_network broker_node broker_quotas)

dohle_test(broker_api_test
  SRCS api_table_test.cc fair_worker_pool_test.cc forwarding_test.cc
  DEPS broker_api env_sim)

dohle_program(broker_access_bench ON_REQUEST
  SRCS access_bench.cc
  DEPS broker_api env_sim benchmark benchmark_main)
