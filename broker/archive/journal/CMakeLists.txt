dohle_library(broker_archive_journal PROFILE broker_compact
  SRCS active_journal.cc archive_anchor.cc catalog_feed.cc catalog_messages.cc catalog_replica.cc
       garbage_collector.cc journal.cc
       journal_format.cc journal_reader.cc journal_rules.cc journal_term.cc
       journal_writer.cc object_checker.cc proposals.cc replay_checker.cc
       takeover.cc window.cc window_keeper.cc
  DEPS broker_archive_chunk broker_controller object_store)

dohle_fuzz(journal_format_fuzz SRCS journal_format_fuzz.cc DEPS broker_archive_journal)

dohle_test(broker_archive_journal_test
  SRCS journal_format_test.cc journal_reader_test.cc journal_term_test.cc journal_test.cc
  DEPS broker_archive_journal env_sim object_store_open object_store_sim)
