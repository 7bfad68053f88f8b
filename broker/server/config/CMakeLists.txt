dohle_library(broker_config PROFILE compact
  SRCS broker_config.cc config_alter.cc config_view.cc effective_values.cc
       config_providers.cc listener_changes.cc listener_config.cc properties.cc topic_config.cc config_sources.cc environment.cc setting_effect.cc
       authorizer_config.cc group_protocols_config.cc object_storage_config.cc sasl_config.cc setting_names.cc ssl_config.cc
  DEPS backup_messages base env kafka_settings object_store_url sasl PkgConfig::RE2)

dohle_test(broker_config_test
  SRCS broker_config_test.cc config_alter_test.cc config_view_test.cc properties_test.cc
       config_sources_test.cc group_protocols_config_test.cc sasl_config_test.cc setting_effect_test.cc ssl_config_test.cc
  DEPS broker_config)

dohle_test(broker_config_providers_test SRCS config_providers_test.cc DEPS broker_config env_sim)

dohle_fuzz(properties_fuzz SRCS properties_fuzz.cc DEPS broker_config)
