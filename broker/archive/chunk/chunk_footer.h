// The format of a chunk. The object consists of three parts, and readers of records never download the last one:
//
//   The batches, exactly as in the segment    Chunk::record_bytes
//   The footer                                Chunk::footer_bytes, with the checksum Chunk::footer_crc
//   The producer snapshot                     ChunkFooter::snapshot_bytes
//
// The footer begins with "DOHC" and an int16 version. The fields of ChunkFooter follow in the order of their
// declaration. Numbers are big-endian, and a list begins with its int32 length. The functions are pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/archive/catalog/catalog.h"
#include "broker/storage/segment/transaction_index.h"

namespace dohle::archive {

// Describes one or more whole batches. A block begins where the previous one ends.
struct ChunkBlock {
  Offset end_offset{0};  // The offset after the last batch.
  uint32_t end_position = 0;
  int64_t max_timestamp_ms = -1;
  // The CRC-32C of the object up to `end_position`. A reader continues from the value of the previous block, and
  // the writer gets the checksum of the whole object without another pass.
  uint32_t crc = 0;

  friend bool operator==(const ChunkBlock&, const ChunkBlock&) = default;
};

struct ChunkFooter {
  // Returns the index of the first block that ends above `offset`, or the number of blocks if there is none.
  size_t BlockOf(Offset offset) const;
  // Returns the block before the one with this index. The first block is preceded by an empty one.
  ChunkBlock Before(size_t index) const { return index == 0 ? ChunkBlock() : blocks[index - 1]; }

  PartitionId partition;
  Offset base_offset{0};
  Offset end_offset{0};        // It is exclusive. After a truncation, the catalog has a lower value.
  bool gaps_expected = false;  // True if compaction may have removed batches.
  std::vector<ChunkBlock> blocks;
  std::vector<storage::AbortedTransactionEntry> aborted;  // They are in the order of their markers.
  std::vector<storage::EpochStart> epochs;
  uint32_t snapshot_bytes = 0;
  uint32_t snapshot_crc = 0;
  // The producer state at `end_offset`, or empty if it is unknown. It is neither encoded nor decoded here.
  std::string producer_snapshot;

  friend bool operator==(const ChunkFooter&, const ChunkFooter&) = default;
};

std::string EncodeFooter(const ChunkFooter& footer);

// Decodes the footer of `chunk`. Returns kDataLoss if it is damaged or belongs to another chunk, and kUnimplemented
// if it has a later version. The blocks of a result are not empty, and cover exactly the chunk's batches.
StatusOr<ChunkFooter> DecodeFooter(std::string_view bytes, const PartitionId& partition, const Chunk& chunk);

// Returns true if `bytes` are the content of `block`, which follows `previous`. They then consist of whole batches
// with plausible headers and ascending offsets. Only the simulation sets `verify_crc` to false.
bool BlockIsIntact(std::string_view bytes, const ChunkBlock& previous, const ChunkBlock& block,
                   bool verify_crc = true);

}  // namespace dohle::archive
