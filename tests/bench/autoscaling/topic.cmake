# Scores the partition autoscaler and the verdict on a group in a model with virtual time.
dohle_library(bench_topic_model
  SRCS topic_model.cc topic_workloads.cc
  DEPS kafka_lag_testing reconcile_autoscaling)
dohle_program(dohle-topic-benchmark ON_REQUEST SRCS topic_benchmark.cc DEPS bench_topic_model)
dohle_test(topic_benchmark_test SRCS topic_benchmark_test.cc DEPS bench_topic_model)
