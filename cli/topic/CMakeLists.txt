# This code runs for every record, so it is optimised for speed.
dohle_library(cli_topic_records PROFILE common
  SRCS input_record.cc record_format.cc record_printer.cc
  DEPS cli_core cli_decode kafka PkgConfig::JANSSON)

dohle_library(cli_topic PROFILE compact
  SRCS topic_changes.cc topic_commands.cc topic_consumer.cc topic_producer.cc topic_reports.cc
       classic_assignors.cc group_membership.cc recall_progress.cc topic_recall.cc
  DEPS cli_cluster cli_configs cli_core cli_topic_records kafka_topic_readers)

set(DOHLE_PROFILE common)
dohle_test(cli_topic_test SRCS classic_assignors_test.cc recall_progress_test.cc records_test.cc DEPS cli_topic)
