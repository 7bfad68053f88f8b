# Named connections, which are files with the properties of a Java client.
dohle_library(cli_profile
  SRCS profiles.cc
  DEPS cli_direct env_posix)
