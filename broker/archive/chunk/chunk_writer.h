// Prepares the objects that a leader uploads. chunk_footer.h describes their format. The functions keep no state.
#pragma once

#include <vector>

#include "absl/functional/function_ref.h"
#include "broker/archive/catalog/catalog.h"
#include "broker/storage/segment_export.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

// A block is the smallest unit that a reader can download and verify. Only a single batch can make it larger.
inline constexpr uint32_t kChunkBlockBytes = 256 << 10;

struct PreparedChunk {
  // The caller sets `sequence`, `nonce` and `upload_time_ms`. The content does not depend on them.
  Chunk chunk;
  object_store::ObjectContent content;  // Its CRC-32C is set.
};

// Verifies the checksum, the offsets and the leader epoch of each batch, and passes it to `visit`, which returns
// false to stop. It buffers 256 KiB or one batch, whichever is larger. It blocks, so it must run on an I/O thread.
// Returns kDataLoss if a batch is damaged or missing, and otherwise the errors of the file.
Status VisitVerifiedBatches(const storage::SegmentExport& segment,
                            absl::FunctionRef<bool(std::string_view)> visit);

// Removes the records from `end` on, which must be above the base offset. It blocks, and fails like
// VisitVerifiedBatches().
Status CutExport(storage::SegmentExport& segment, Offset end);

// Reads `segment` once with VisitVerifiedBatches(), and appends a footer.
StatusOr<PreparedChunk> PrepareChunk(const PartitionId& partition, const storage::SegmentExport& segment,
                                     uint32_t block_bytes = kChunkBlockBytes);

// Returns a chunk of batches without records, which covers [base_offset, end_offset). It replaces records that
// an unclean election has lost. The range must not be empty, and `epochs` may extend beyond it. It does not block.
PreparedChunk PrepareEmptyChunk(const PartitionId& partition, Offset base_offset, Offset end_offset,
                                const std::vector<storage::EpochStart>& epochs);

}  // namespace dohle::archive
