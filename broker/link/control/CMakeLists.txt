# The active controller's part of the link.
dohle_library(broker_link_control PROFILE broker_compact
  SRCS decisions.cc link_controller.cc link_state.cc link_status.cc
  DEPS broker_controller broker_dynamic_config broker_link)

dohle_test(broker_link_control_test
  SRCS decisions_test.cc
  DEPS broker_link_control)
