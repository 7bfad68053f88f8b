dohle_library(broker_metrics
  SRCS catalogue.cc metrics_scraper.cc process_metrics.cc
       request_metrics_table.cc server_metrics.cc snapshot_text.cc
  DEPS base env kafka kafka_lag)

dohle_library(broker_metrics_testing SRCS testing/test_counting.cc DEPS base)

dohle_test(broker_metrics_test
  SRCS metrics_scraper_test.cc process_metrics_test.cc request_metrics_table_test.cc
       server_metrics_test.cc snapshot_text_test.cc
  DEPS broker_metrics broker_metrics_testing env_posix env_sim)
