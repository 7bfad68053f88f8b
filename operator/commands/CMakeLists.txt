# The command line of dohle-operator, and the commands that print a result and exit.
dohle_library(operator_command_line SRCS command_line.cc DEPS base_command_line)
dohle_library(operator_commands SRCS check.cc DEPS http reconcile_kafka)

dohle_test(operator_command_line_test SRCS command_line_test.cc DEPS operator_command_line)
dohle_test(operator_commands_test SRCS check_test.cc DEPS operator_commands env_sim)
