# The status table and the log lines that local mode shows in a terminal.
dohle_library(operator_console SRCS status_table.cc DEPS operator_api k8s)

dohle_test(operator_console_test SRCS status_table_test.cc DEPS operator_console)
