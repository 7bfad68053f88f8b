#include "broker/server/share_fetch/fetched_batches.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "broker/storage/files/segment_place.h"
#include "broker/storage/segment/batch_scanner.h"
#include "lib/kafka/record.h"

namespace dohle::server {
namespace {

// The search for a record runs on an event loop, so it reads and decompresses at most this much of a batch.
constexpr size_t kMaxSearchedBatchBytes = size_t{1} << 20;

// Narrows `batch` to the offsets from its first record at or after `from`, or marks it as skipped if it has no such
// record. Skipped offsets are never delivered, so the function changes nothing unless the batch is intact.
void SkipToFirstRecord(const env::FileSlice& slice, Offset from, share::LogBatch& batch) {
  if (slice.length > kMaxSearchedBatchBytes) return;
  const StatusOr<std::string> bytes = storage::ReadIntoMemory(slice);
  if (!bytes.ok() || bytes->size() != slice.length || !storage::BatchCrcMatches(*bytes)) return;
  const kafka::RecordBatchView view(*bytes);
  if (!view.is_control() && view.record_count() != 0) {
    auto reader = kafka::RecordReader::Open(view, kMaxSearchedBatchBytes);
    if (!reader.ok()) return;
    for (kafka::RecordOutline record; reader->Skim(&record);) {
      if (record.offset < from) continue;
      batch.first = std::clamp(record.offset, batch.first, batch.last);
      return;
    }
    if (!reader->status().ok()) return;
  }
  batch.skipped = true;
}

}  // namespace

env::FileSlice FetchedBatches::SliceOf(Offset first, Offset last) const {
  const auto index_of = [this](Offset offset) {
    const auto found = std::ranges::lower_bound(batches, offset, {}, &share::LogBatch::last);
    DOHLE_CHECK(found != batches.end());
    return static_cast<size_t>(found - batches.begin());
  };
  const size_t first_index = index_of(first);
  const uint64_t begin = first_index == 0 ? 0 : ends[first_index - 1];
  return {records.file, records.position + begin, ends[index_of(last)] - begin};
}

StatusOr<FetchedBatches> ListBatches(env::FileSlice records, std::vector<storage::AbortedTransaction> aborted,
                                     Offset from, Offset until) {
  FetchedBatches result{std::move(records)};
  const env::FileSlice& slice = result.records;
  if (slice.length == 0) return result;
  std::ranges::sort(aborted, std::greater(), &storage::AbortedTransaction::first_offset);
  std::set<ProducerId> aborting;
  storage::BatchScanner scanner(*slice.file, slice.position, slice.position + slice.length);
  bool has_record = false;
  while (!has_record || result.batches.back().last < until) {
    const StatusOr<bool> found = scanner.Next();
    if (!found.ok() && result.batches.empty()) return found.status();
    // The last batch of a read is usually cut off.
    if (!found.value_or(false)) break;
    const storage::BatchHeader& header = scanner.header();
    if (!result.batches.empty() && header.base_offset <= result.batches.back().last) break;
    for (; !aborted.empty() && aborted.back().first_offset <= header.last_offset(); aborted.pop_back())
      aborting.insert(aborted.back().producer_id);
    // The first marker of a producer after the start of an aborted transaction is the end of that transaction.
    if (header.control()) aborting.erase(header.producer_id);
    share::LogBatch batch{header.base_offset, header.last_offset(),
                          header.transactional() && aborting.contains(header.producer_id)};
    const bool has_gaps = header.control() || header.record_count <= header.last_offset_delta;
    if (!batch.skipped && has_gaps && (!has_record || header.record_count == 0))
      SkipToFirstRecord({slice.file, scanner.position(), static_cast<uint64_t>(header.size())}, from, batch);
    has_record = has_record || !batch.skipped;
    result.batches.push_back(batch);
    result.ends.push_back(scanner.position() - slice.position + static_cast<uint64_t>(header.size()));
  }
  return result;
}

}  // namespace dohle::server
