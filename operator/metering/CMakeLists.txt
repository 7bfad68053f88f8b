# Measures the consumer lag and the throughput of Kafka clusters, and describes the operator's work as metrics.
dohle_library(operator_metering
  SRCS cluster_meter.cc measurements.cc autoscaler_metrics.cc
  DEPS reconcile_topic operator_runtime kafka_cluster_lag http)
