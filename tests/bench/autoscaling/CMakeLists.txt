# Scores the broker autoscaler in a model with virtual time.
dohle_library(bench_cluster_model
  SRCS cluster_model.cc cluster_workloads.cc
  DEPS reconcile_autoscaling)
dohle_program(dohle-cluster-benchmark ON_REQUEST SRCS cluster_benchmark.cc DEPS base_command_line bench_cluster_model)
dohle_test(cluster_benchmark_test SRCS cluster_benchmark_test.cc DEPS bench_cluster_model)

include(topic.cmake)
