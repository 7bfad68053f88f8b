dohle_library(cli_configs
  SRCS admin_calls.cc propagation.cc setting_review.cc settings.cc topic_client.cc
  DEPS cli_core)
