# Creates the components of a node from its configuration.
dohle_library(broker_startup PROFILE broker_compact
  SRCS component_options.cc control_plane.cc data_plane.cc listeners.cc node_authorization.cc node_security.cc
       group_plane.cc growth_plane.cc recovery_file.cc transaction_participant.cc transaction_plane.cc archive_plane.cc
       private_link.cc backup_plane.cc restore_plane.cc share_plane.cc loss_plane.cc node_membership.cc link_plane.cc
  DEPS broker_archive_journal broker_archive_reader broker_archive_tiering broker_format broker_server broker_archive_refill
       broker_archive_history broker_link_control broker_link_copy broker_link_offsets
       broker_archive_backup broker_archive_rounds object_store_open broker_archive_restore broker_archive_restore_control)

dohle_test(broker_startup_test
  SRCS component_options_test.cc
  DEPS broker_startup)

# This is the lowest directory that may combine the handlers with the archive.
dohle_test(broker_remote_fetch_test
  SRCS remote_fetch_test.cc
  DEPS broker_archive_reader broker_handlers env_sim object_store_sim)
