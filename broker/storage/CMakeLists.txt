dohle_library(broker_storage
  SRCS batch_validator.cc flush_schedule.cc key_scan.cc log.cc log_config.cc log_loader.cc log_manifest.cc log_reader.cc
       lost_segments.cc old_messages.cc partition_listing.cc retention.cc segment_recovery.cc set_aside.cc
       gap_filling.cc local_retention.cc remote_boundary.cc segment_transfer.cc timestamp_search.cc
       compaction/batch_cleaner.cc compaction/cleaning_plan.cc compaction/log_cleaner.cc
       compaction/offset_map.cc
       files/checkpoint_file.cc files/damage.cc files/flush_plan.cc files/partition_directory.cc
       files/compaction_state.cc files/own_files.cc files/segment_place.cc
       producers/producer_eviction.cc producers/producer_replay.cc producers/producer_snapshot_files.cc
       producers/producer_snapshot_format.cc producers/producer_state.cc
       registry/directory_list.cc
       registry/disk_reserve.cc registry/future_log.cc registry/log_directory.cc registry/log_registry.cc
       registry/meta_properties.cc registry/recovered_tail.cc registry/stored_log.cc
       repair/lost_batches.cc repair/segment_repair.cc repair/segment_verifier.cc repair/segment_view.cc
       segment/append.cc segment/batch_checks.cc segment/batch_scanner.cc segment/index_file.cc
       segment/leader_epoch_cache.cc segment/leader_epoch_scan.cc segment/leader_epoch_store.cc
       segment/segment.cc segment/segment_index.cc segment/segment_list.cc segment/transaction_index.cc
       tiered/archived_range.cc tiered/remote_prefix.cc
  DEPS kafka env base)

dohle_library(broker_storage_set_aside PROFILE compact
  SRCS set_aside_content.cc
  DEPS broker_storage)

dohle_test(broker_storage_test
  SRCS batch_validator_test.cc client_limits_test.cc log_damage_test.cc log_fault_test.cc log_loader_test.cc
       log_model_test.cc log_reader_test.cc log_test.cc new_log_test.cc old_messages_test.cc
       partition_listing_test.cc retention_headroom_test.cc retention_test.cc segment_recovery_test.cc
       tiered_crash_test.cc timestamp_search_test.cc unsynced_files_test.cc
       compaction/log_cleaner_crash_test.cc compaction/log_cleaner_test.cc compaction/offset_map_test.cc
       compaction/removal_test.cc
       files/checkpoint_file_test.cc files/own_files_test.cc files/partition_directory_test.cc
       producers/producer_replay_test.cc producers/producer_state_test.cc
       registry/directory_list_test.cc
       registry/disk_reserve_test.cc registry/future_log_test.cc registry/log_registry_test.cc
       registry/recovered_tail_test.cc
       repair/lost_batches_test.cc repair/segment_repair_test.cc
       segment/append_test.cc segment/index_file_test.cc segment/leader_epoch_store_test.cc
       segment/log_offsets_test.cc segment/segment_index_test.cc segment/segment_list_test.cc
       segment/transaction_index_test.cc
       tiered/archived_range_test.cc
  DEPS broker_storage env_posix env_sim
  TIMEOUT 900)
