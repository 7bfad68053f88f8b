# The certificates of the TLS listeners, their replacement, and the limits on handshakes.
dohle_library(broker_tls PROFILE broker_compact
  SRCS credentials.cc handshake_table.cc listener_tls.cc node_tls.cc optional_tls.cc tls_acceptor.cc
  DEPS broker_api broker_dynamic_config tls)

dohle_test(broker_tls_test
  SRCS handshake_table_test.cc listener_tls_test.cc tls_acceptor_test.cc
  DEPS broker_tls env_sim)
