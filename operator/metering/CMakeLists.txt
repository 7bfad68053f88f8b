# Measures the consumer lag and the throughput of Kafka clusters.
dohle_library(operator_metering
  SRCS cluster_meter.cc measurements.cc
  DEPS reconcile_topic operator_runtime kafka_lag http)
