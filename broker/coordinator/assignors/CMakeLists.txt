# The assignors and the metadata hash of consumer groups and share groups.
dohle_library(broker_assignors
  SRCS assignor.cc metadata_hash.cc ownership.cc range_assignor.cc simple_assignor.cc uniform_assignor.cc
  DEPS base absl::function_ref xxhash_header)

dohle_test(broker_assignors_test
  SRCS assignor_test.cc metadata_hash_test.cc simple_assignor_test.cc
  DEPS broker_assignors)
