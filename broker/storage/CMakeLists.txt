dohle_library(broker_storage
  SRCS append.cc batch_checks.cc batch_cleaner.cc batch_scanner.cc batch_validator.cc checkpoint_file.cc
       disk_reserve.cc
       cleaned_transactions.cc cleaning_plan.cc damage.cc deferred_record_search.cc file_names.cc
       flush_plan.cc flush_schedule.cc future_log.cc index_file.cc leader_epoch_cache.cc leader_epoch_store.cc
       log.cc log_cleaner.cc log_config.cc log_directory.cc log_loader.cc log_reader.cc log_registry.cc
       meta_properties.cc offset_map.cc partition_directory.cc partition_listing.cc producer_replay.cc
       producer_snapshot_files.cc producer_state.cc recovered_tail.cc retention.cc segment.cc segment_index.cc
       segment_list.cc segment_place.cc segment_recovery.cc segment_repair.cc segment_verifier.cc
       old_messages.cc retention_headroom.cc segment_view.cc stored_log.cc timestamp_search.cc
       leader_epoch_scan.cc log_manifest.cc lost_segments.cc
       transaction_index.cc set_aside.cc
  DEPS kafka env base)

dohle_test(broker_storage_test
  SRCS append_test.cc batch_validator_test.cc checkpoint_file_test.cc client_limits_test.cc future_log_test.cc
       disk_reserve_test.cc
       index_file_test.cc leader_epoch_store_test.cc log_cleaner_crash_test.cc log_cleaner_test.cc
       log_fault_test.cc log_loader_test.cc log_model_test.cc log_offsets_test.cc log_reader_test.cc
       log_registry_test.cc log_test.cc new_log_test.cc offset_map_test.cc partition_directory_test.cc
       partition_listing_test.cc producer_replay_test.cc recovered_tail_test.cc retention_test.cc
       segment_index_test.cc segment_list_test.cc segment_recovery_test.cc segment_repair_test.cc
       retention_headroom_test.cc timestamp_search_test.cc transaction_index_test.cc unsynced_files_test.cc
       old_messages_test.cc log_damage_test.cc
       producer_state_test.cc
  DEPS broker_storage env_posix env_sim)
