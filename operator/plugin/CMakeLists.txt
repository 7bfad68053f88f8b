# The commands and the output of `kubectl dohle`.
dohle_library(operator_plugin
  SRCS plugin.cc plugin_command.cc plugin_text.cc
  DEPS k8s operator_resources nlohmann_json::nlohmann_json)

dohle_test(operator_plugin_test
  SRCS plugin_command_test.cc plugin_text_test.cc
  DEPS operator_plugin)
