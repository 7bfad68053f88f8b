add_subdirectory(storage)
add_subdirectory(raft)
add_subdirectory(coordinator)

set(DOHLE_PROFILE broker)
add_subdirectory(metadata)
add_subdirectory(controller)
add_subdirectory(replica)
add_subdirectory(server)

configure_file(version.h.in ${CMAKE_BINARY_DIR}/generated/broker/version.h @ONLY)

# The library that assembles a broker from its components, the command-line library, and the program.
dohle_library(broker
  SRCS broker.cc format/auto_format.cc format/initial_controllers.cc startup/listeners.cc format/metadata_directory.cc startup/component_options.cc
  DEPS broker_server)

dohle_library(broker_command_line SRCS command_line.cc DEPS base_command_line)

dohle_program(dohle-broker SRCS main.cc storage_command.cc DEPS broker broker_command_line env_posix)

dohle_test(broker_command_line_test
  SRCS command_line_test.cc
  DEPS broker_command_line)

dohle_test(broker_part_options_test
  SRCS startup/component_options_test.cc
  DEPS broker)

dohle_test(broker_first_format_test
  SRCS format/auto_format_test.cc
  DEPS broker env_sim)
