// An archive for the tests of readers. It consists of a simulated bucket, in which each request takes 30 ms, and of a
// catalog without a journal.
#pragma once

#include "broker/archive/chunk/chunk_writer.h"
#include "broker/archive/reader/archive_reader.h"
#include "broker/storage/log.h"
#include "broker/storage/tiered/archived_range.h"
#include "lib/object_store/sim/sim_bucket.h"

namespace dohle::archive {

struct TestArchive : CatalogClient {
  explicit TestArchive(env::SimWorld& world) : bucket(world) { SetDelay(absl::Milliseconds(30)); }

  void SetDelay(absl::Duration delay) { bucket.faults().min_delay = bucket.faults().max_delay = delay; }

  // Uploads and commits `segment`, and returns its object. Current() changes only with the next Refresh().
  std::string& Add(const PartitionId& partition, const storage::SegmentExport& segment,
                   uint32_t block_bytes = kChunkBlockBytes) {
    PreparedChunk prepared = PrepareChunk(partition, segment, block_bytes).value();
    prepared.chunk.nonce = ++uploads;
    ArchivedLog& log = logs[partition];
    log.chunks.push_back(prepared.chunk);
    log.epochs.insert(log.epochs.end(), segment.epochs.begin(), segment.epochs.end());
    return bucket.objects()[ChunkKey(partition, prepared.chunk)] =
               storage::ReadIntoMemory(segment.records).value() + prepared.content.bytes;
  }

  // Archives [from, end) of `log`, which must lie within one segment.
  void Add(const PartitionId& partition, storage::Log& log, Offset from, Offset end, uint32_t block_bytes) {
    storage::SegmentExport segment{from, end, log.Read({from, UINT32_MAX, end}).value().records};
    segment.epochs = storage::EpochsBetween(log.epochs().entries(), from, end);
    const auto collect = [&](const storage::AbortedTransactionEntry& entry) {
      if (entry.first_offset < end) segment.aborted.push_back(entry);
      return true;
    };
    for (size_t i = 0; i < log.segment_count(); ++i)
      DOHLE_CHECK(log.segments().at(i).VisitAbortedTransactions(from, collect).ok());
    Add(partition, segment, block_bytes);
  }

  std::shared_ptr<const Catalog> Current() const override { return current; }
  env::Task<StatusOr<std::shared_ptr<const Catalog>>> Refresh() override {
    DOHLE_CO_RETURN_IF_ERROR(refresh_failure);
    std::map<TopicId, Catalog::Partitions> topics;
    for (const auto& [id, log] : logs)
      topics[id.topic_id].Set(id.index, std::make_shared<const ArchivedLog>(log));
    Catalog catalog;
    for (const auto& [id, partitions] : topics) catalog.topics.Set(id, partitions);
    current = std::make_shared<const Catalog>(catalog);
    co_return current;
  }
  env::Task<Status> Commit(LogChange) override { co_return absl::UnimplementedError("readers never commit"); }
  void SetRecordsMissing(bool) override {}
  ArchiveHealth Health() const override { return {}; }

  object_store::SimBucket bucket;
  const std::unique_ptr<object_store::ObjectStore> store = bucket.NewClient();
  std::map<PartitionId, ArchivedLog> logs;
  std::shared_ptr<const Catalog> current;
  Status refresh_failure;
  uint64_t uploads = 0;
};

}  // namespace dohle::archive
