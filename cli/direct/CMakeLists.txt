# Reaches a cluster through its bootstrap addresses.
dohle_library(cli_direct
  SRCS direct_target.cc
  DEPS cli_configs broker_client_security)
