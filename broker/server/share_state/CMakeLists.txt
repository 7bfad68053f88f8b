# Lets group coordinators and partition leaders reach the share coordinators.
dohle_library(broker_share_state_client
  SRCS routing_share_persister.cc share_state_channel.cc
  DEPS broker_adapters broker_share_coordinator kafka_client)
