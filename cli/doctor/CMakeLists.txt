dohle_library(cli_doctor SRCS address_probe.cc doctor_commands.cc DEPS cli_core link_client)
