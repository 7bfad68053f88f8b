dohle_library(cli_transaction
  SRCS hanging.cc transaction_commands.cc transaction_requests.cc
  DEPS cli_configs)
