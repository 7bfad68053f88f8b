#include "broker/storage/old_messages.h"

#include <algorithm>
#include <string>

#include "broker/storage/files/segment_place.h"
#include "broker/storage/segment/batch_header.h"
#include "lib/kafka/crc32.h"
#include "lib/kafka/endian.h"

namespace dohle::storage {
namespace {

constexpr size_t kOldMessageReadBytes = 64 << 10;

// Returns true if an intact old message starts at `position`. `head` holds the first kBatchHeaderBytes there.
//
// A message consists of an offset (8 bytes), the size of the rest (4), the CRC (4), the magic (1), attributes
// (1), a timestamp (8, only with magic 1), a key and a value. The key and the value each start with their
// length (4), which is -1 for null.
StatusOr<bool> IsIntactOldMessage(const env::File& file, uint64_t file_size, uint64_t position,
                                  const char* head) {
  const auto length_at = [](const char* bytes) {
    return static_cast<uint64_t>(std::max(0, kafka::LoadBigEndian<int32_t>(bytes)));
  };
  const uint64_t end = position + kBatchOverheadBytes + length_at(head + sizeof(int64_t));
  const uint64_t key_at = kMagicPosition + 2 + (head[kMagicPosition] == 1 ? sizeof(int64_t) : 0);
  const uint64_t value_at = position + key_at + sizeof(int32_t) + length_at(head + key_at);
  if (end > file_size || value_at + sizeof(int32_t) > end) return false;
  // The lengths are compared first, so that arbitrary bytes rarely cost a checksum.
  char value_length[sizeof(int32_t)] = {};
  DOHLE_RETURN_IF_ERROR(file.ReadAt(value_at, value_length, sizeof(value_length)).status());
  if (value_at + sizeof(int32_t) + length_at(value_length) != end) return false;
  uint32_t crc = 0;
  std::string piece;
  for (uint64_t at = position + kMagicPosition; at < end; at += piece.size()) {
    piece.resize(static_cast<size_t>(std::min<uint64_t>(kOldMessageReadBytes, end - at)));
    DOHLE_RETURN_IF_ERROR(file.ReadAt(at, piece.data(), piece.size()).status());
    crc = kafka::Crc32Extend(crc, piece);
  }
  return crc == kafka::LoadBigEndian<uint32_t>(head + kBatchOverheadBytes);
}

}  // namespace

Status CheckNoOldMessages(const env::File& file, const SegmentPlace& place, uint64_t position, uint64_t end) {
  DOHLE_ASSIGN_OR_RETURN(const uint64_t file_size, file.Size());
  end = std::min(end, file_size);
  std::string window;
  while (position < end) {
    const uint64_t start = position;
    window.assign(kOldMessageReadBytes + kBatchHeaderBytes, '\0');
    DOHLE_RETURN_IF_ERROR(file.ReadAt(start, window.data(), window.size()).status());
    while (position < std::min<uint64_t>(end, start + kOldMessageReadBytes)) {
      const char* head = window.data() + (position - start);
      const char magic = head[kMagicPosition];
      if (magic == kafka::kBatchMagic) {
        const BatchHeader header = DecodeBatchHeader(head);
        if (header.plausible() && place.CanHold(header.base_offset)) {
          position += static_cast<uint64_t>(header.size());
          continue;
        }
      } else if ((magic == 0 || magic == 1) && kafka::LoadBigEndian<int32_t>(head + sizeof(int64_t)) > 0) {
        DOHLE_ASSIGN_OR_RETURN(const bool intact, IsIntactOldMessage(file, file_size, position, head));
        if (intact) {
          return FailedPreconditionError(
              "{} contains records from before Kafka 0.11 at position {}, which Dohle cannot "
              "read and does not discard. Start Apache Kafka on this node again, and delete these "
              "records or copy the topic to a new one. `dohle-broker migrate check --config` "
              "shows the commands. Never delete an internal topic such as __consumer_offsets",
              place.Path(kLogSuffix), position);
        }
      }
      ++position;
    }
  }
  return OkStatus();
}

}  // namespace dohle::storage
