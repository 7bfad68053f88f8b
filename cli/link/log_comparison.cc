#include "cli/link/log_comparison.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <utility>
#include <vector>

#include "lib/base/check.h"
#include "lib/kafka/control_record.h"
#include "lib/kafka/record.h"

namespace dohle::cli {
namespace {

using kafka::RecordBatchView;
// Index 0 stands for the source, and index 1 for the copy.
using BatchPair = std::array<std::optional<RecordBatchView>, 2>;

constexpr size_t kMagicPosition = 16;  // The leader epoch precedes it.
constexpr size_t kMaxComparedBatchBytes = size_t{1} << 30;
constexpr std::string_view kOneSidedRecord[] = {"Only the source has this record.",
                                                "Only the destination has this record."};

// Iterates over the batches of one log that have records.
struct ComparedLog {
  // Returns the batch at `position` or after it, unless it starts at `end` or later. It is valid until the next call.
  StatusOr<std::optional<RecordBatchView>> Peek(int64_t end) {
    while (position < end) {
      kafka::BatchCursor cursor(unread);
      const std::optional<RecordBatchView> batch = cursor.Next();
      DOHLE_RETURN_IF_ERROR(cursor.status());
      if (!batch) {
        if (std::exchange(read_at, position) == position) break;  // The last result had no further batch.
        DOHLE_ASSIGN_OR_RETURN(buffer, read(position));
        unread = buffer;
        continue;
      }
      DOHLE_RETURN_IF_ERROR(kafka::CheckHeader(*batch));
      if (batch->base_offset().value() >= end) break;
      if (batch->record_count() > 0 && batch->next_offset().value() > position) return batch;
      position = std::max(position, batch->next_offset().value());
      unread = cursor.rest();
    }
    return std::optional<RecordBatchView>();
  }

  const BatchReader& read;
  int64_t position = 0;
  int64_t read_at = -1;
  std::string buffer = {};
  std::string_view unread = {};
};

class LogComparer {
 public:
  explicit LogComparer(ComparedRange range) : range_(range) {}

  StatusOr<LogComparison> Run(const BatchReader& source, const BatchReader& copy) {
    std::array<ComparedLog, 2> logs = {ComparedLog{source, range_.start}, ComparedLog{copy, range_.start}};
    // The record that justifies a removal may lie beyond the range, so the search continues to the ends of the logs.
    for (const int64_t end : {range_.end, INT64_MAX}) {
      beyond_ = end == INT64_MAX;
      while (result_.offset < 0 && !(beyond_ && pending_.empty())) {
        BatchPair batches;
        for (const size_t side : {0u, 1u}) {
          DOHLE_ASSIGN_OR_RETURN(batches[side], logs[side].Peek(end));
        }
        if (!batches[0] && !batches[1]) break;
        if (batches[0] && batches[1] && batches[0]->base_offset() != batches[1]->base_offset())
          batches[batches[0]->base_offset() < batches[1]->base_offset() ? 1 : 0].reset();
        DOHLE_RETURN_IF_ERROR(CompareBatches(batches));
        for (const size_t side : {0u, 1u}) {
          if (batches[side]) logs[side].position = batches[side]->next_offset().value();
        }
      }
    }
    // An earlier difference has ended the search for later records.
    if (result_.offset >= 0) return result_;
    for (const auto& [key, record] : pending_) Differ(record.offset, kOneSidedRecord[record.side]);
    return result_;
  }

 private:
  struct Pending {
    int64_t offset;
    size_t side;
  };

  void Differ(int64_t offset, std::string_view difference) {
    if (beyond_ && offset >= range_.end) return;
    if (result_.offset >= 0 && result_.offset <= offset) return;
    result_.offset = offset;
    result_.difference = difference;
  }

  // At least one batch exists. If both do, they have the same base offset.
  Status CompareBatches(const BatchPair& batches) {
    const bool both = batches[0] && batches[1];
    const bool equal =
        both && batches[0]->bytes().substr(kMagicPosition) == batches[1]->bytes().substr(kMagicPosition);
    for (const auto& batch : batches) DOHLE_RETURN_IF_ERROR(batch ? kafka::CheckCrc(*batch) : OkStatus());
    if (equal && pending_.empty() && batches[0]->base_offset().value() >= range_.start) {
      transactions_.clear();
      transactional_keys_ = 0;
      result_.equal_records += batches[0]->is_control() ? 0 : batches[0]->record_count();
      return OkStatus();
    }
    DOHLE_RETURN_IF_ERROR(CompareRecords(batches));
    if (!both || equal || result_.offset >= 0) return OkStatus();
    const auto origin = [](const RecordBatchView& batch) {
      return std::tuple(batch.producer_id(), batch.producer_epoch(), batch.base_sequence(),
                        batch.is_transactional(), batch.is_control());
    };
    if (!range_.compacted || origin(*batches[0]) != origin(*batches[1]))
      Differ(batches[0]->base_offset().value(), "The records are equal, but their batches differ.");
    return OkStatus();
  }

  Status CompareRecords(const BatchPair& batches) {
    std::array<std::optional<kafka::RecordReader>, 2> readers;
    std::array<kafka::Record, 2> records;
    std::array<bool, 2> has = {false, false};
    for (const size_t side : {0u, 1u}) {
      if (!batches[side]) continue;
      DOHLE_ASSIGN_OR_RETURN(readers[side],
                             kafka::RecordReader::Open(*batches[side], kMaxComparedBatchBytes));
      has[side] = readers[side]->Next(&records[side]);
    }
    while (has[0] || has[1]) {
      const bool both = has[0] && has[1] && records[0].offset == records[1].offset;
      const size_t side = !has[0] || (has[1] && records[1].offset < records[0].offset) ? 1 : 0;
      const int64_t offset = records[side].offset.value();
      if (offset >= range_.start) {
        if (both && records[0] != records[1]) Differ(offset, "The two clusters have different records.");
        if (!both && !range_.compacted) Differ(offset, kOneSidedRecord[side]);
        result_.equal_records += both && !beyond_ && result_.offset < 0 && !batches[side]->is_control();
        if (range_.compacted) TrackKey(*batches[side], records[side], side, !both && !beyond_);
      }
      has[side] = readers[side]->Next(&records[side]);
      if (both) has[1] = readers[1]->Next(&records[1]);
    }
    for (const auto& reader : readers) DOHLE_RETURN_IF_ERROR(reader ? reader->status() : OkStatus());
    return OkStatus();
  }

  // Accepts the earlier records that `record` makes obsolete, and remembers it if it needs such a successor itself.
  void TrackKey(const RecordBatchView& batch, const kafka::Record& record, size_t side, bool one_sided) {
    if (!record.key) return;
    if (batch.is_control()) {
      const auto ended = transactions_.extract(batch.producer_id().value());
      const auto type = kafka::ParseControlRecordKey(*record.key);
      if (ended.empty()) return;
      transactional_keys_ -= ended.mapped().size();
      if (!type.ok() || *type != kafka::ControlRecordType::kAbort) return;
      for (const size_t key : ended.mapped()) pending_.erase(key);
      return;
    }
    const size_t key = std::hash<std::string_view>()(*record.key);
    pending_.erase(key);
    if (!one_sided || !record.value) return;
    if (std::max(pending_.size(), transactional_keys_) >= range_.max_pending_keys) {
      ++result_.unchecked_records;
      return;
    }
    pending_[key] = {record.offset.value(), side};
    if (!batch.is_transactional()) return;
    transactions_[batch.producer_id().value()].push_back(key);
    ++transactional_keys_;
  }

  const ComparedRange range_;
  LogComparison result_;
  bool beyond_ = false;                          // True once the whole range has been read.
  std::unordered_map<size_t, Pending> pending_;  // The records of only one side, by the hash of their key.
  // The pending keys of each producer's open transaction, and their total number.
  std::map<int64_t, std::vector<size_t>> transactions_;
  size_t transactional_keys_ = 0;
};

}  // namespace

StatusOr<LogComparison> CompareLogs(const BatchReader& source, const BatchReader& copy, ComparedRange range) {
  DOHLE_CHECK(range.start >= 0);
  return LogComparer(range).Run(source, copy);
}

}  // namespace dohle::cli
