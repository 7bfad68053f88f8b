# Lets the leader of a partition verify the first batch of a transaction and write its marker.
dohle_library(broker_participant
  SRCS coordinator_client.cc marker_writer.cc transaction_verifier.cc
  DEPS broker_api broker_adapters kafka_client kafka_loss)
