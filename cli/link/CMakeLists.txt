# The page also shows the status.
dohle_library(cli_link_status SRCS link_status.cc DEPS cli_configs link_client)

dohle_library(cli_link
  SRCS broker_differences.cc link_check.cc link_commands.cc link_verify.cc log_comparison.cc source_command.cc
  DEPS cli_direct cli_group cli_link_status cli_managed cli_transaction link_source)

dohle_test(cli_link_test SRCS broker_differences_test.cc log_comparison_test.cc DEPS cli_link)
