dohle_library(cli_security
  SRCS acl_commands.cc acl_selection.cc quota_commands.cc token_commands.cc user_commands.cc
  DEPS cli_managed sasl)

dohle_test(cli_security_test
  SRCS acl_selection_test.cc
  DEPS cli_security)
