# The settings that are stored in the metadata and can change while the broker runs.
dohle_library(broker_dynamic_config PROFILE broker_compact
  SRCS config_validator.cc live_config.cc loggers.cc stored_config_monitor.cc topic_log_config.cc
  DEPS broker_authorizer broker_config broker_controller link_source)

dohle_test(broker_dynamic_config_test
  SRCS loggers_test.cc
  DEPS broker_dynamic_config)
