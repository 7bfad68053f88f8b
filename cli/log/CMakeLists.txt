dohle_library(cli_log
  SRCS dump_output.cc index_dump.cc log_commands.cc record_text.cc segment_dump.cc
  DEPS cli_core broker_storage kafka_metadata_printers)
