# Creates the components of a node from its configuration.
dohle_library(broker_startup PROFILE broker_compact
  SRCS component_options.cc control_plane.cc data_plane.cc listeners.cc node_authorization.cc node_security.cc
       group_plane.cc recovery_file.cc transaction_participant.cc transaction_plane.cc
  DEPS broker_format broker_server)

dohle_test(broker_startup_test
  SRCS component_options_test.cc
  DEPS broker_startup)
