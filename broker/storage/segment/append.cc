#include "broker/storage/segment/append.h"

#include "lib/base/check.h"

namespace dohle::storage {

StatusOr<ParsedBatches> ParsedBatches::Parse(std::string_view bytes) {
  ParsedBatches batches;
  size_t at = 0;
  while (bytes.size() - at >= kBatchHeaderBytes) {
    const BatchHeader header = DecodeBatchHeader(bytes.data() + at);
    if (!header.plausible()) return DataLossError("there is no v2 record batch at byte {}", at);
    const auto size = static_cast<uint64_t>(header.size());
    if (size > bytes.size() - at) break;
    batches.headers.push_back(header);
    at += static_cast<size_t>(size);
  }
  batches.bytes = bytes.substr(0, at);
  return batches;
}

Status ParsedBatches::AssignOffsets(std::span<char> writable, Offset next, LeaderEpoch epoch,
                                    std::optional<int64_t> append_time_ms) {
  DOHLE_CHECK(writable.data() == bytes.data() && writable.size() == bytes.size());
  char* at = writable.data();
  for (BatchHeader& header : headers) {
    kafka::SetBaseOffset(at, next);
    kafka::SetPartitionLeaderEpoch(at, epoch);
    if (append_time_ms && !header.control()) kafka::SetLogAppendTime(at, *append_time_ms);
    header = DecodeBatchHeader(at);
    if (!header.plausible()) return InvalidArgumentError("a batch cannot start at offset {}", next.value());
    next = header.next_offset();
    at += header.size();
  }
  return OkStatus();
}

Status ParsedBatches::CheckReplicated(Offset next, const TopicPartition& partition) const {
  size_t position = 0;
  for (const BatchHeader& header : headers) {
    if (header.base_offset < next)
      return InvalidArgumentError("the batch at offset {} of {} is out of order: the next offset is {}",
                                  header.base_offset.value(), ToString(partition), next.value());
    const auto size = static_cast<size_t>(header.size());
    if (!BatchCrcMatches(bytes.substr(position, size)))
      return DataLossError("the batch at offset {} of {} is corrupt: its CRC does not match",
                           header.base_offset.value(), ToString(partition));
    next = header.next_offset();
    position += size;
  }
  return OkStatus();
}

}  // namespace dohle::storage
