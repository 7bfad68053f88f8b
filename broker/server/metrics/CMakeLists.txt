dohle_library(broker_metrics
  SRCS busy_time.cc catalogue.cc process_metrics.cc
       request_metrics_table.cc server_metrics.cc
  DEPS base env kafka kafka_lag)

dohle_library(broker_metrics_testing SRCS testing/test_counting.cc DEPS base)

dohle_test(broker_metrics_test
  SRCS busy_time_test.cc process_metrics_test.cc request_metrics_table_test.cc
       server_metrics_test.cc
  DEPS broker_metrics broker_metrics_testing env_posix env_sim)
