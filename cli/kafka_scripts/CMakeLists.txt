# Translates the command lines of Apache Kafka's scripts into commands of dohle.
dohle_library(cli_kafka_scripts
  SRCS cluster_script.cc configs_script.cc features_script.cc groups_script.cc script_forms.cc script_output.cc
       script_steps.cc translation.cc
  DEPS broker_metadata cli_cluster cli_core cli_group cli_security)
