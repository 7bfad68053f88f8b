# Computes consumer lag. The broker and the operator both use this library.
dohle_library(kafka_lag PROFILE compact
  SRCS group_type.cc lag_meter.cc lag_series.cc lag_tracker.cc log_reader.cc
  DEPS kafka_client)

dohle_test(kafka_lag_test
  SRCS lag_meter_test.cc
  DEPS kafka_lag env_sim)
