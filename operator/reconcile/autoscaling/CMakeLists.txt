# Pure logic that decides when a topic needs more partitions and when a Cluster needs more or fewer brokers.
dohle_library(reconcile_autoscaling
  SRCS broker_decider.cc broker_page.cc number_format.cc partition_decider.cc rate_history.cc sliding_extremes.cc
  DEPS operator_api)

dohle_test(reconcile_autoscaling_test
  SRCS broker_decider_test.cc broker_page_test.cc testing/test_loads.cc partition_decider_test.cc rate_history_test.cc
       sliding_extremes_test.cc
  DEPS reconcile_autoscaling)

# The autoscalers, which collect the inputs for that logic and apply its decisions.
dohle_library(reconcile_scalers
  SRCS broker_inputs.cc broker_scaler.cc partition_scaler.cc
  DEPS reconcile_autoscaling reconcile_cluster reconcile_kafka reconcile_topics http)

dohle_test(reconcile_scalers_test
  SRCS broker_inputs_test.cc
  DEPS reconcile_scalers)
