# Copies the offsets of the source's groups.
dohle_library(broker_link_offsets
  SRCS import_reporter.cc import_rules.cc offset_importer.cc
  DEPS broker_link broker_coordinator kafka_cluster_lag)

dohle_test(broker_link_offsets_test SRCS import_rules_test.cc DEPS broker_link_offsets)
