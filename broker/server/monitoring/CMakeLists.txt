# The HTTP endpoint for metrics and health probes, and the collection of the state that it reports.
dohle_library(broker_monitoring
  SRCS admin_endpoint.cc broker_metrics_source.cc group_lag_monitor.cc partition_metrics.cc share_progress_reader.cc
       parent_range_reader.cc
  DEPS http broker_adapters broker_dynamic_config broker_fetch broker_share_persister)

dohle_test(broker_monitoring_test
  SRCS admin_endpoint_test.cc broker_metrics_source_test.cc partition_metrics_test.cc share_progress_reader_test.cc
  DEPS broker_monitoring env_posix env_sim)
