# Decodes records with the schemas of a registry. Only the tool may link this library.
set(DOHLE_PROFILE operator)

dohle_library(cli_decode
  SRCS json_output.cc protobuf_schema.cc protobuf_types.cc
  DEPS cli_core k8s ${PROTOBUF_LIBRARY})
