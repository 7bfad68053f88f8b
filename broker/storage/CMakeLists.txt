dohle_library(broker_storage
  SRCS batch_cleaner.cc batch_scanner.cc batch_validator.cc checkpoint_file.cc cleaned_transactions.cc cleaning_plan.cc flush_schedule.cc future_log.cc log_directory.cc log_registry.cc meta_properties.cc partition_directory.cc end_transaction_marker.cc file_names.cc index_file.cc leader_epoch_cache.cc log.cc log_cleaner.cc offset_map.cc
       log_loader.cc log_read.cc log_truncate.cc offset_index.cc producer_snapshot.cc producer_snapshot_files.cc
       producer_state.cc record_search.cc recovered_tail.cc retention.cc segment.cc segment_place.cc segment_recovery.cc time_index.cc
       deferred_record_search.cc transaction_index.cc
       batch_checks.cc damage.cc segment_repair.cc segment_verifier.cc segment_view.cc
  DEPS kafka env base)

dohle_test(broker_storage_test
  SRCS batch_validator_test.cc checkpoint_file_test.cc future_log_test.cc index_file_test.cc log_cleaner_crash_test.cc log_cleaner_test.cc log_fault_test.cc
       client_limits_test.cc log_model_test.cc log_registry_test.cc log_test.cc new_log_test.cc offset_map_test.cc
       recovered_tail_test.cc segment_repair_test.cc unsynced_files_test.cc
  DEPS broker_storage env_posix env_sim)
