# Collects the metrics that clients push (KIP-714), and publishes them on the broker's metrics page.
dohle_library(broker_client_metrics PROFILE broker_compact
  SRCS client_metrics.cc instance_table.cc samples.cc series_table.cc subscriptions.cc
  THROWING_SRCS otlp.cc
  DEPS broker_api regex)

dohle_test(broker_client_metrics_test
  SRCS client_metrics_test.cc instance_table_test.cc samples_test.cc series_table_test.cc subscriptions_test.cc
  DEPS broker_client_metrics env_sim)

dohle_fuzz(client_metrics_fuzz SRCS samples_fuzz.cc DEPS broker_client_metrics)
