# Computes consumer lag. The broker, the operator and the tool all use this library.
dohle_library(kafka_lag PROFILE compact
  SRCS group_judge.cc group_type.cc group_verdict.cc lag_meter.cc lag_series.cc lag_tracker.cc log_reader.cc
       progress_history.cc verdict_codec.cc
  DEPS kafka_client)

# Reads the groups of a cluster as a client, and adds up their lag.
dohle_library(kafka_cluster_lag PROFILE compact
  SRCS cluster_lag.cc group_collector.cc group_lag.cc
  DEPS kafka_lag)

# A model of a consumer group, for tests and benchmarks.
dohle_library(kafka_lag_testing
  SRCS testing/model_group.cc
  DEPS kafka_lag)

dohle_test(kafka_lag_test
  SRCS group_judge_test.cc group_lag_test.cc lag_meter_test.cc lag_series_test.cc verdict_codec_test.cc
  DEPS kafka_cluster_lag kafka_lag_testing env_sim)
