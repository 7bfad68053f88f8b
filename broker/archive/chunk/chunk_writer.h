// Prepares the objects that a leader uploads. chunk_footer.h describes their format. The functions keep no state.
#pragma once

#include <vector>

#include "absl/functional/function_ref.h"
#include "broker/archive/catalog/catalog.h"
#include "broker/storage/segment_export.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

// The batches of a chunk are grouped into blocks of at most this size. A block is the smallest unit that a
// reader can download and verify. A batch that is larger than this size forms a block of its own.
inline constexpr uint32_t kChunkBlockBytes = 256 << 10;

struct PreparedChunk {
  // The catalog entry for the object. The caller must still set its `sequence`, `nonce` and `upload_time_ms`,
  // none of which affects `content`.
  Chunk chunk;
  object_store::ObjectContent content;  // Its CRC-32C is set.
};

// Verifies the checksum, the offsets and the leader epoch of each batch, and passes it to `visit`, which returns
// false to stop. It buffers 256 KiB or one batch, whichever is larger. It blocks, so it must run on an I/O thread.
// Returns kDataLoss if a batch is damaged or missing, and otherwise the errors of the file.
Status VisitVerifiedBatches(const storage::SegmentExport& segment,
                            absl::FunctionRef<bool(std::string_view)> visit);

// Shortens the exported range `segment` so that it ends at the offset `end`, which must be above its base
// offset. The segment's file is not changed. The function blocks, and fails like VisitVerifiedBatches().
Status CutExport(storage::SegmentExport& segment, Offset end);

// Reads `segment` once with VisitVerifiedBatches(), and appends a footer.
StatusOr<PreparedChunk> PrepareChunk(const PartitionId& partition, const storage::SegmentExport& segment,
                                     uint32_t block_bytes = kChunkBlockBytes);

// Returns a chunk that covers [base_offset, end_offset) with batches that have no records. Such a chunk fills
// the gap in the archive where an unclean election has lost records. The range must not be empty, and
// `epochs` may extend beyond it. The function does not block.
PreparedChunk PrepareEmptyChunk(const PartitionId& partition, Offset base_offset, Offset end_offset,
                                const std::vector<storage::EpochStart>& epochs);

}  // namespace dohle::archive
