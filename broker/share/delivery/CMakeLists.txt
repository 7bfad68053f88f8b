# The state machine that delivers the records of one partition to one share group.
dohle_library(broker_share_delivery
  SRCS in_flight_records.cc record_selection.cc share_partition.cc
  DEPS broker_share_persister)

dohle_test(broker_share_delivery_test
  SRCS share_partition_test.cc
  DEPS broker_share_delivery)
