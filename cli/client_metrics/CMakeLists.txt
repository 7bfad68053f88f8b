dohle_library(cli_client_metrics
  SRCS subscription_commands.cc
  DEPS cli_configs)
