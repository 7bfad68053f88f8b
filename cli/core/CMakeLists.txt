configure_file(version.h.in ${CMAKE_BINARY_DIR}/generated/cli/core/version.h @ONLY)

# The parser, the help texts, and the session through which commands reach the cluster and the user.
dohle_library(cli_core
  SRCS command_spec.cc completion.cc flag_hints.cc help.cc parser.cc report.cc session.cc
  DEPS base_command_line kafka_client kafka_health_observer kafka_settings)

dohle_test(cli_core_test SRCS core_test.cc DEPS cli_core)
