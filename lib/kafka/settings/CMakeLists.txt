# The tables of all broker, topic and group settings. The broker and the operator both use this library.
dohle_library(kafka_settings PROFILE compact
  SRCS config_def.cc config_value.cc host_port.cc settings.cc
  DEPS base env)

dohle_test(kafka_settings_test
  SRCS config_value_test.cc settings_test.cc
  DEPS kafka_settings)
