# The format of the objects that hold records. The code visits every batch, so it is optimised for speed.
set(DOHLE_PROFILE common)
dohle_library(broker_archive_chunk
  SRCS chunk_footer.cc chunk_writer.cc object_check.cc
  DEPS broker_archive_catalog broker_storage object_store)

dohle_test(broker_archive_chunk_test SRCS chunk_test.cc DEPS broker_archive_chunk)
dohle_fuzz(chunk_fuzz SRCS chunk_fuzz.cc DEPS broker_archive_chunk)
