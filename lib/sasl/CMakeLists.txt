# The SASL mechanisms, the parser of JAAS configuration, and the transport that logs in as a client.
dohle_library(sasl PROFILE compact
  SRCS jaas.cc login.cc plain.cc reauthenticating_connection.cc sasl_transport.cc scram_client.cc scram_messages.cc
       scram_server.cc
  DEPS kafka_connection kafka_scram env)

dohle_test(sasl_test
  SRCS jaas_test.cc mechanisms_test.cc
  DEPS sasl env_sim)

dohle_fuzz(sasl_jaas_fuzz SRCS jaas_fuzz.cc DEPS sasl)
dohle_fuzz(sasl_tokens_fuzz SRCS tokens_fuzz.cc DEPS sasl)
