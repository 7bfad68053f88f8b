dohle_library(cli_transaction
  SRCS transaction_commands.cc transaction_requests.cc
  DEPS cli_configs)
