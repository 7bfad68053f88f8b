# Reaches a cluster through its bootstrap addresses.
dohle_library(cli_direct
  SRCS direct_target.cc
  DEPS cli_core broker_client_security)
