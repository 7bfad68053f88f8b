# Decodes records with the schemas of a registry. Only the tool may link this library.
set(DOHLE_PROFILE operator)

dohle_library(cli_decode
  SRCS avro_schema.cc json_output.cc protobuf_schema.cc protobuf_types.cc record_decoder.cc registry_client.cc schema.cc
  DEPS broker_client_security cli_core env_posix k8s oauth ${AVRO_LIBRARY} ${PROTOBUF_LIBRARY})

dohle_test(cli_decode_test SRCS schema_test.cc DEPS cli_decode)

dohle_fuzz(schema_fuzz SRCS schema_fuzz.cc DEPS cli_decode)
