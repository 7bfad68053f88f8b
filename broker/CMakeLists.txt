add_subdirectory(storage)
add_subdirectory(raft)
add_subdirectory(share)
add_subdirectory(coordinator)
add_subdirectory(coordinator/assignors)
add_subdirectory(coordinator/share_state)
add_subdirectory(coordinator/transaction)

set(DOHLE_PROFILE broker)
add_subdirectory(metadata)
add_subdirectory(authorizer)
add_subdirectory(controller)
add_subdirectory(replica)
add_subdirectory(archive)
add_subdirectory(link)
add_subdirectory(server)
add_subdirectory(container)
add_subdirectory(format)
add_subdirectory(startup)
add_subdirectory(client_security)
add_subdirectory(migrate)

configure_file(version.h.in ${CMAKE_BINARY_DIR}/generated/broker/version.h @ONLY)

# The library that assembles a broker from its components, the command-line library, and the program.
dohle_library(broker PROFILE broker_compact
  SRCS broker.cc
  DEPS broker_startup)

dohle_library(broker_command_line PROFILE broker_compact SRCS command_line.cc DEPS base_command_line)

dohle_library(broker_process PROFILE broker_compact
  SRCS backup_command.cc broker_process.cc
  DEPS broker broker_command_line broker_container env_posix)
dohle_library(broker_commands PROFILE broker_compact
  SRCS migrate_command.cc recover_command.cc storage_command.cc
  DEPS broker_migrate broker_process)
dohle_program(dohle-broker PROFILE broker_compact SRCS main.cc DEPS broker_commands)

dohle_test(broker_command_line_test
  SRCS command_line_test.cc
  DEPS broker_command_line)

dohle_test(broker_served_apis_test
  SRCS broker_test.cc
  DEPS broker env_sim)
