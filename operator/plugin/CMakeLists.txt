# The command line, the commands and the output of `kubectl dohle`.
dohle_library(operator_plugin_command SRCS plugin_command.cc DEPS base_command_line)
dohle_library(operator_plugin
  SRCS cluster_progress.cc import_command.cc plugin.cc plugin_text.cc status_watch.cc watch_display.cc
       recover_command.cc
  DEPS operator_plugin_command k8s operator_local operator_resources operator_strimzi nlohmann_json::nlohmann_json)

dohle_test(operator_plugin_command_test SRCS plugin_command_test.cc DEPS operator_plugin_command)
dohle_test(operator_plugin_test SRCS plugin_text_test.cc watch_display_test.cc DEPS operator_plugin)
