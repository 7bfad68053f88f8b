# Copies the offsets of the source's groups.
dohle_library(broker_link_offsets
  SRCS import_rules.cc offset_importer.cc
  DEPS broker_link broker_coordinator)
