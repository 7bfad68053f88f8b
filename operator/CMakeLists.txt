set(DOHLE_PROFILE operator)

add_subdirectory(k8s)
add_subdirectory(api)
add_subdirectory(resources)
add_subdirectory(runtime)
add_subdirectory(local)
add_subdirectory(reconcile)
add_subdirectory(plugin)

configure_file(version.h.in ${CMAKE_BINARY_DIR}/generated/operator/version.h @ONLY)

# The assembled operator, which works with any API server, followed by local mode and the command line.
dohle_library(operator
  SRCS cluster_meter.cc measurements.cc operator.cc status_table.cc
  DEPS reconcile_cluster reconcile_scalers reconcile_topics k8s operator_runtime http)

dohle_library(operator_local_mode
  SRCS local_commands.cc local_delete.cc local_mode.cc
  DEPS operator operator_local kafka_client)

dohle_library(operator_command_line SRCS command_line.cc DEPS base_command_line)

dohle_program(dohle-operator SRCS main.cc DEPS operator operator_local_mode operator_command_line k8s_rest env_posix)

# kubectl runs this program for `kubectl dohle` if it is in the PATH.
dohle_program(kubectl-dohle SRCS kubectl_main.cc DEPS operator_plugin k8s_rest env_posix)

dohle_test(operator_command_line_test SRCS command_line_test.cc DEPS operator_command_line)
dohle_test(operator_test
  SRCS local_commands_test.cc status_table_test.cc
  DEPS operator_command_line operator_local_mode env_sim)

# dohle-crd generates the CustomResourceDefinitions and their reference. The test checks that the files in the
# tree are up to date.
dohle_program(dohle-crd SRCS crd_main.cc DEPS operator_api base_command_line env_posix)
add_test(NAME crds_up_to_date COMMAND dohle-crd --check ${CMAKE_SOURCE_DIR})
set_tests_properties(crds_up_to_date PROPERTIES LABELS unit)
