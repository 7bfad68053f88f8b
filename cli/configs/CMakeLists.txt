dohle_library(cli_configs
  SRCS admin_calls.cc propagation.cc settings.cc
  DEPS cli_core)
