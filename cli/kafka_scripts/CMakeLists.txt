# Translates the command lines of Apache Kafka's scripts into commands of dohle.
dohle_library(cli_kafka_scripts
  SRCS script_forms.cc script_output.cc translation.cc
  DEPS cli_core)
