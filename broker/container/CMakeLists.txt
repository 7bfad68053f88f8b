# Translates the variables, files and volumes that users give to Kafka's container images.
dohle_library(broker_container PROFILE compact
  SRCS adapter.cc draft.cc files.cc security.cc variables.cc volumes.cc
  DEPS broker_config)

dohle_test(broker_container_test SRCS adapter_test.cc DEPS broker_container)
