# The code that the controller, the leaders and the coordinators share. README.md explains the design.
dohle_library(broker_link PROFILE broker_compact
  SRCS source_access.cc
  DEPS broker_client_security broker_metadata link_messages link_source)
add_subdirectory(offsets)
add_subdirectory(control)
add_subdirectory(copy)
