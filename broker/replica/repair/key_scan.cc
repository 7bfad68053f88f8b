#include "broker/replica/repair/key_scan.h"

#include <algorithm>
#include <string>
#include <tuple>

#include "broker/replica/partition/io_thread.h"
#include "broker/storage/batch_validator.h"
#include "lib/kafka/record.h"
#include "lib/kafka/record_batch.h"

namespace dohle::replica {
namespace {

constexpr uint64_t kKeyScanBytes = 1 << 20;
constexpr uint64_t kMaxKeyScanDecompressedBytes = 16 << 20;

struct KeyScan {
  Offset end = kNoOffset;  // The end of the last batch that was checked.
  bool has_keys = false;
  uint64_t bytes = 0;
};

// Stops after the first batch that has a key, and before the first batch that cannot be read. Blocks.
KeyScan ScanSliceForKeys(const env::FileSlice& slice) {
  KeyScan scan{.bytes = slice.length};
  std::string bytes(slice.length, '\0');
  bytes.resize(slice.file->ReadAt(slice.position, bytes.data(), bytes.size()).value_or(0));
  kafka::BatchCursor cursor(bytes);
  while (const std::optional<kafka::RecordBatchView> batch = cursor.Next()) {
    if (!batch->CrcMatches()) break;
    // The key of a transaction marker only states its type.
    if (!batch->is_control()) {
      StatusOr<kafka::RecordReader> reader =
          kafka::RecordReader::Open(*batch, storage::kMaxProducedBatchBytes);
      if (!reader.ok()) break;
      for (kafka::RecordOutline record; !scan.has_keys && reader->Skim(&record);)
        scan.has_keys = record.has_key;
      scan.bytes += reader->decompressed_bytes();
      if (!reader->status().ok()) break;
    }
    scan.end = batch->next_offset();
    if (scan.has_keys || scan.bytes >= kMaxKeyScanDecompressedBytes) break;
  }
  return scan;
}

}  // namespace

env::Task<bool> ScanForKeys(Partition& partition, env::BlockingPool& pool, IoThrottle& throttle) {
  if (partition.config()->cleanup_compact || partition.local_log().damaged()) co_return false;
  // The result is void if the log is truncated, repaired or moved while the lane is free.
  const auto version_of = [](storage::Log& log) {
    return std::tuple(log.latest_epoch(), log.segments().generation(), log.keys().unchecked_from);
  };
  std::optional<std::tuple<LeaderEpoch, uint64_t, Offset>> version;
  auto begin = [&](storage::Log& log, Offset) {
    if (!log.HasKeys().has_value()) version = version_of(log);
    return OkStatus();
  };
  const Status begun = co_await partition.WithLog(begin);
  if (!begun.ok() || !version) co_return false;

  storage::ReadOptions options{.max_bytes = kKeyScanBytes};
  env::FileSlice slice;
  auto locate = [&](storage::Log& log, Offset) -> Status {
    options.offset = std::max(log.keys().unchecked_from, log.local_start_offset());
    options.upper_bound = log.log_end_offset();
    DOHLE_ASSIGN_OR_RETURN(const storage::ReadResult read, log.Read(options));
    slice = read.records;
    return OkStatus();
  };
  const Status located = co_await partition.SearchLog(locate);
  if (!located.ok() || slice.length == 0) co_return false;
  const KeyScan scan = co_await OnIoThread(pool, [&] { return ScanSliceForKeys(slice); });

  bool advanced = false;
  auto finish = [&](storage::Log& log, Offset) {
    advanced = *version == version_of(log) && scan.end > options.offset && scan.end <= options.upper_bound;
    if (advanced) log.keys().MarkChecked(scan.end, scan.has_keys);
    return OkStatus();
  };
  const Status finished = co_await partition.WithLog(finish);
  co_await throttle.Consume(scan.bytes);
  co_return finished.ok() && advanced;
}

}  // namespace dohle::replica
