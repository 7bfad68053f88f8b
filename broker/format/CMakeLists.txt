# Formats and opens the storage directories of a node.
dohle_library(broker_format PROFILE broker_compact
  SRCS auto_format.cc directory_identity.cc enforced_identity.cc format_level.cc initial_controllers.cc
       metadata_directory.cc scram_users.cc
  DEPS broker_config broker_metadata)

dohle_test(broker_format_test
  SRCS auto_format_test.cc directory_identity_test.cc scram_users_test.cc
  DEPS broker_format env_sim)
