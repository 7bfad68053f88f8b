# The code that the controller, the leaders and the coordinators share. README.md explains the design.
dohle_library(broker_link PROFILE broker_compact
  SRCS response_budget.cc source_access.cc
  DEPS broker_client_security broker_metadata link_broker_messages link_source)
dohle_test(broker_link_test SRCS response_budget_test.cc DEPS broker_link)

add_subdirectory(offsets)
add_subdirectory(control)
add_subdirectory(copy)
