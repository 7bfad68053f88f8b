# TLS for env::Connection, with the key stores and the principals that Apache Kafka uses.
dohle_library(tls
  SRCS allocation.cc context.cc distinguished_name.cc jks.cc key_store.cc openssl.cc peer_validation.cc pem.cc pkcs12.cc
       principal_mapper.cc session.cc tls_connection.cc tls_transport.cc
  DEPS env regex OpenSSL::SSL OpenSSL::Crypto)

dohle_test(tls_test
  SRCS distinguished_name_test.cc key_store_test.cc principal_mapper_test.cc tls_connection_test.cc
  DEPS tls env_sim)

dohle_fuzz(tls_handshake_fuzz SRCS handshake_fuzz.cc DEPS tls env_sim)
dohle_fuzz(tls_key_store_fuzz SRCS key_store_fuzz.cc DEPS tls)
dohle_fuzz(tls_principal_fuzz SRCS principal_fuzz.cc DEPS tls)
