set(DOHLE_PROFILE operator)

add_subdirectory(k8s)
add_subdirectory(api)
add_subdirectory(pki)
add_subdirectory(resources)
add_subdirectory(runtime)
add_subdirectory(local)
add_subdirectory(reconcile)
add_subdirectory(strimzi)
add_subdirectory(metering)
add_subdirectory(console)
add_subdirectory(local_mode)
add_subdirectory(commands)

configure_file(version.h.in ${CMAKE_BINARY_DIR}/generated/operator/version.h @ONLY)

# The assembled operator, which works with any API server.
dohle_library(operator
  SRCS operator.cc
  DEPS ${DOHLE_CONTROLLERS} reconcile_scalers k8s operator_runtime http operator_console operator_metering)

dohle_program(dohle-operator
  SRCS main.cc
  DEPS operator operator_command_line operator_commands operator_local_mode k8s_rest env_posix)

# dohle-crd generates the CustomResourceDefinitions and their reference. The test checks that the files in the
# tree are up to date.
dohle_program(dohle-crd SRCS crd_main.cc DEPS operator_api base_command_line env_posix)
add_test(NAME crds_up_to_date COMMAND dohle-crd --check ${CMAKE_SOURCE_DIR})
set_tests_properties(crds_up_to_date PROPERTIES LABELS unit)
