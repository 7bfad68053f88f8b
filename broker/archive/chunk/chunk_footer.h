// Defines the format of a chunk, which is the object that holds one uploaded segment. The object consists of
// three parts. Readers that only need records never download the last part.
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
  // The CRC-32C of all bytes of the object up to `end_position`, and not only of this block. To verify a
  // block, a reader extends the checksum of the previous block. In this way, the writer gets the checksum of
  // the whole object without reading the batches twice.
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
  // The exclusive end of the object's records. After a truncation, the catalog's Chunk::end_offset is lower.
  Offset end_offset{0};
  bool gaps_expected = false;  // True if compaction may have removed batches.
  std::vector<ChunkBlock> blocks;
  std::vector<storage::AbortedTransactionEntry> aborted;  // They are in the order of their markers.
  std::vector<storage::EpochStart> epochs;
  uint32_t snapshot_bytes = 0;
  uint32_t snapshot_crc = 0;
  // The producer state at `end_offset`, or empty if it is unknown. The snapshot follows the footer in the
  // object, so EncodeFooter() and DecodeFooter() ignore this field.
  std::string producer_snapshot;

  friend bool operator==(const ChunkFooter&, const ChunkFooter&) = default;
};

std::string EncodeFooter(const ChunkFooter& footer);

// Decodes the footer of `chunk`. Returns kDataLoss if the footer is damaged or belongs to another chunk, and
// kUnimplemented if it has a later format version. On success, every block has at least one byte, and the
// blocks together cover exactly the chunk's batches.
StatusOr<ChunkFooter> DecodeFooter(std::string_view bytes, const PartitionId& partition, const Chunk& chunk);

// Verifies a downloaded block. `block` is its entry in the footer, and `previous` is the entry before it.
// Returns true if `bytes` have the expected size and checksum, and consist of whole batches with plausible
// headers and ascending offsets. Only the simulation sets `verify_crc` to false.
bool BlockIsIntact(std::string_view bytes, const ChunkBlock& previous, const ChunkBlock& block,
                   bool verify_crc = true);

}  // namespace dohle::archive
