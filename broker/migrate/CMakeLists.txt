# Finds what Dohle cannot take over from an Apache Kafka cluster.
dohle_library(broker_migrate PROFILE compact
  SRCS checks.cc cluster_inspection.cc commands.cc local_inspection.cc report.cc setting_checks.cc
  DEPS broker_client_security kafka_client)

dohle_test(broker_migrate_test
  SRCS checks_test.cc inspection_test.cc
  DEPS broker_migrate env_sim)
