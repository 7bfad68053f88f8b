set(DOHLE_PROFILE compact)

# Each of these directories defines the library cli_NAME.
set(parts
  backup
  client_metrics
  cluster
  configs
  core
  decode
  direct
  doctor
  export
  group
  kafka_scripts
  kubernetes
  link
  log
  managed
  plugin
  profile
  security
  topic
  transaction
  ui
)
foreach(part IN LISTS parts)
  add_subdirectory(${part})
endforeach()
list(TRANSFORM parts PREPEND cli_)

dohle_library(cli_subjects SRCS subjects.cc DEPS ${parts})
dohle_program(dohle SRCS main.cc posix_terminal.cc DEPS cli_subjects env_posix)

# kubectl runs these links for `kubectl dohle` and for its completions, if they are in the PATH.
add_custom_command(TARGET dohle POST_BUILD
  COMMAND ${CMAKE_COMMAND} -E create_symlink dohle $<TARGET_FILE_DIR:dohle>/kubectl-dohle
  COMMAND ${CMAKE_COMMAND} -E create_symlink dohle $<TARGET_FILE_DIR:dohle>/kubectl_complete-dohle)
add_custom_target(kubectl-dohle DEPENDS dohle)
