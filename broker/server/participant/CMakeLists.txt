# What the leader of a partition does in a transaction: it verifies the first batch, and writes the marker.
dohle_library(broker_participant
  SRCS coordinator_client.cc marker_writer.cc remote_coordinators.cc transaction_verifier.cc
  DEPS broker_api broker_adapters kafka_client)
