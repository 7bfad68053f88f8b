# Uploads, expires and recalls the records of tiered partitions, and publishes their metrics.
dohle_library(broker_archive_tiering PROFILE broker_compact
  SRCS chunk_repair.cc counting_store.cc drop_guard.cc partition_worker.cc planner.cc problem.cc
       tiering.cc tiering_metrics.cc transfers.cc upload_probe.cc set_aside_chunks.cc skip_verifier.cc
       chunk_comparison.cc worker_state.cc
  DEPS broker_archive_reader broker_metrics)

dohle_test(broker_archive_tiering_test
  SRCS planner_test.cc tiering_test.cc worker_state_test.cc
  DEPS broker_archive_tiering env_sim object_store_sim)

dohle_test(broker_archive_set_aside_test
  SRCS set_aside_chunks_test.cc
  DEPS broker_archive_tiering)
