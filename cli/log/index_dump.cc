#include "cli/log/index_dump.h"

#include <utility>

#include "broker/storage/producers/producer_snapshot_format.h"
#include "broker/storage/segment/batch_scanner.h"
#include "broker/storage/segment/sparse_index.h"
#include "broker/storage/segment/transaction_index_format.h"

namespace dohle::cli {
namespace {

// Reads an index and the batch headers of its segment side by side. storage::IndexFile is unsuitable here, because
// it opens its file for writing.
class IndexDump {
 public:
  IndexDump(Offset base_offset, storage::BatchScanner* segment, DumpOutput& out)
      : base_offset_(base_offset), segment_(segment), out_(out), previous_offset_(base_offset - 1) {}

  StatusOr<DumpOutput::Fields> Run(const env::File& index, std::string_view suffix) {
    if (suffix == storage::kIndexSuffix)
      return Read(index, storage::OffsetPosition::kBytes, &IndexDump::VisitOffset);
    if (suffix == storage::kTimeIndexSuffix)
      return Read(index, storage::TimestampOffset::kBytes, &IndexDump::VisitTime);
    preallocated_ = false;
    return Read(index, storage::kAbortedEntryBytes, &IndexDump::VisitAborted);
  }

 private:
  StatusOr<DumpOutput::Fields> Read(const env::File& index, size_t entry_bytes,
                                    void (IndexDump::*visit)(const char*)) {
    constexpr size_t kEntriesPerRead = 4096;
    std::string buffer(kEntriesPerRead * entry_bytes, '\0');
    int64_t entries = 0;
    uint64_t entries_end = entry_bytes;  // The first entry may consist of zeros.
    size_t read = 0;
    do {
      DOHLE_ASSIGN_OR_RETURN(read, index.ReadAt(position_, buffer.data(), buffer.size()));
      for (size_t at = 0; at + entry_bytes <= read; at += entry_bytes, position_ += entry_bytes) {
        const std::string_view entry(buffer.data() + at, entry_bytes);
        if (preallocated_ && entry.find_first_not_of('\0') == std::string_view::npos) continue;
        if (position_ > entries_end) Fail(entries_end, "the index has zeros between its entries");
        (this->*visit)(entry.data());
        entries_end = position_ + entry_bytes;
        ++entries;
      }
    } while (read == buffer.size() && out_.status().ok());
    if (read % entry_bytes != 0) Fail(position_, "the file ends within an entry");
    return DumpOutput::Fields{{"entries", entries}, {"compared_with_segment", segment_ != nullptr}};
  }

  void VisitOffset(const char* bytes) {
    const auto entry = storage::OffsetPosition::Decode(base_offset_, bytes);
    const int64_t position = entry.position;
    out_.Detail("entry", {{"offset", entry.offset.value()}, {"position", position}});
    CheckAscending(entry.offset, position);
    if (Seek(kNoOffset, entry.position) && segment_->position() != entry.position)
      Fail(position_, "no batch of the segment starts at the entry's position");
    // Apache Kafka may write one entry for several batches, with the first position and the last offset.
    if (Seek(entry.offset) && segment_->header().last_offset() != entry.offset)
      Fail(position_, "the entry's offset does not match the segment");
  }

  void VisitTime(const char* bytes) {
    const auto entry = storage::TimestampOffset::Decode(base_offset_, bytes);
    out_.Detail("entry", {{"timestamp", Cell::Time(entry.timestamp_ms)}, {"offset", entry.offset.value()}});
    CheckAscending(entry.offset, entry.timestamp_ms);
    if (Seek(entry.offset) && segment_->header().max_timestamp != entry.timestamp_ms)
      Fail(position_, "the entry's timestamp does not match the segment");
  }

  void VisitAborted(const char* bytes) {
    const storage::AbortedTransactionEntry entry = storage::DecodeAbortedEntry(bytes);
    out_.Detail("aborted", {{"producer_id", entry.producer_id.value()},
                            {"first_offset", entry.first_offset.value()},
                            {"last_offset", entry.last_offset.value()},
                            {"last_stable_offset", entry.last_stable_offset.value()}});
    if (kafka::LoadBigEndian<int16_t>(bytes) != 0) Fail(position_, "the entry has an unknown version");
    if (entry.first_offset < Offset(0) || entry.first_offset >= entry.last_offset ||
        entry.last_stable_offset < Offset(0) || entry.last_stable_offset - 1 > entry.last_offset)
      Fail(position_, "the entry has impossible offsets");
    CheckAscending(entry.last_offset, entry.last_offset.value());
    if (!Seek(entry.last_offset)) return;
    const storage::BatchHeader& marker = segment_->header();
    if (!marker.control() || marker.producer_id != entry.producer_id)
      Fail(position_, "the segment has no marker of this producer at the entry's last offset");
  }

  void CheckAscending(Offset offset, int64_t value) {
    if (offset <= previous_offset_ || value <= previous_value_) Fail(position_, "the entry is out of order");
    previous_offset_ = offset;
    previous_value_ = value;
  }

  // Advances to the first batch that reaches `offset` and starts at or after `position`. Returns false if there is
  // no batch with which the entry can be compared.
  bool Seek(Offset offset, uint64_t position = 0) {
    while (segment_ != nullptr && !failed_) {
      if (at_batch_ && segment_->header().last_offset() >= offset && segment_->position() >= position)
        return true;
      const StatusOr<bool> found = segment_->Next();
      at_batch_ = found.value_or(false);
      if (!found.ok()) {
        out_.Unverified(
            fmt::format("cannot compare the index with its segment: {}", Message(found.status())));
        segment_ = nullptr;
      } else if (!at_batch_) {
        Fail(position_, "the entry points beyond the end of the segment");
      }
    }
    return false;
  }

  // A wrong entry makes its successors look wrong too, so only the first problem is reported.
  void Fail(uint64_t position, std::string_view problem) {
    if (!std::exchange(failed_, true)) out_.Damage(position, problem);
  }

  const Offset base_offset_;
  storage::BatchScanner* segment_;
  DumpOutput& out_;
  bool preallocated_ = true;  // Apache Kafka fills the sparse indexes of the active segment with zeros.
  uint64_t position_ = 0;
  Offset previous_offset_;
  int64_t previous_value_ = -1;
  bool at_batch_ = false;
  bool failed_ = false;
};

}  // namespace

StatusOr<DumpOutput::Fields> DumpIndex(const env::File& index, std::string_view suffix, Offset base_offset,
                                       const env::File* segment, DumpOutput& out) {
  if (segment == nullptr) return IndexDump(base_offset, nullptr, out).Run(index, suffix);
  DOHLE_ASSIGN_OR_RETURN(const uint64_t size, segment->Size());
  storage::BatchScanner scanner(*segment, 0, size);
  return IndexDump(base_offset, &scanner, out).Run(index, suffix);
}

DumpOutput::Fields DumpProducerSnapshot(std::string_view bytes, DumpOutput& out) {
  int64_t producers = 0;
  const auto print = [&](ProducerId id, const storage::ProducerEntry& entry) {
    ++producers;
    out.Detail("producer",
               {{"producer_id", id.value()},
                {"producer_epoch", entry.epoch.value()},
                {"last_sequence", Cell::IfKnown(entry.last_sequence())},
                {"last_offset", entry.last_batch() ? Cell(entry.last_batch()->last_offset.value()) : Cell()},
                {"last_timestamp", Cell::Time(entry.last_timestamp_ms)},
                {"coordinator_epoch", Cell::IfKnown(entry.coordinator_epoch)},
                {"transaction_start_offset", Cell::IfKnown(entry.current_transaction_first_offset.value())}});
  };
  // One checksum covers the whole file, so the damage has no better position than the start.
  if (const Status status = storage::DecodeProducerSnapshot(bytes, print); !status.ok())
    out.Damage(0, Message(status));
  return {{"producers", producers}};
}

}  // namespace dohle::cli
