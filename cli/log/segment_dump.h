// Prints and verifies a file of record batches, which is a segment or a snapshot of the metadata log.
#pragma once

#include <optional>

#include "broker/storage/segment/leader_epoch_cache.h"
#include "cli/log/dump_output.h"
#include "lib/env/file_system.h"

namespace dohle::cli {

enum class LogContent {
  kUnknown,  // The file was copied out of its directory, so only its records show whether it holds metadata.
  kTopic,
  kMetadata,
  kMetadataSnapshot,
};

// The facts that the file's name and the other files in its directory provide. A batch's CRC covers neither its
// base offset nor its leader epoch, so these facts are needed to check them.
struct SegmentFacts {
  LogContent content = LogContent::kUnknown;
  std::optional<Offset> base_offset = {};
  std::optional<Offset> next_segment = {};  // The base offset of the following segment.
  storage::LeaderEpochCache epochs = {};
};

// Holds one batch in memory at a time, and continues with the next intact batch after damage. Returns the totals
// for the summary, or an error of the file. Blocks.
StatusOr<DumpOutput::Fields> DumpSegment(const env::File& file, const SegmentFacts& facts, DumpOutput& out);

}  // namespace dohle::cli
