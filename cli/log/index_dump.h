// Prints and verifies the files that a broker derives from a log: indexes and producer snapshots.
#pragma once

#include <string_view>

#include "cli/log/dump_output.h"
#include "lib/env/file_system.h"

namespace dohle::cli {

// Prints all entries of an offset, time or transaction index, which `suffix` selects, and reports the first damaged
// one. Indexes have no checksum, so the entries are compared with `segment`, unless that is null. Returns the totals
// for the summary, or an error of a file. Blocks.
StatusOr<DumpOutput::Fields> DumpIndex(const env::File& index, std::string_view suffix, Offset base_offset,
                                       const env::File* segment, DumpOutput& out);

// Prints the producers in the content of a `.snapshot` file, and returns the totals for the summary.
DumpOutput::Fields DumpProducerSnapshot(std::string_view bytes, DumpOutput& out);

}  // namespace dohle::cli
