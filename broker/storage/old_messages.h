// Protects messages in the formats from before Kafka 0.11 (magic 0 and 1). Dohle cannot read them, so they
// look like damage. Code that discards damaged bytes must therefore call CheckNoOldMessages() first.
#pragma once

#include <cstdint>

#include "broker/storage/files/segment_place.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

// All record formats have their version at this position of a batch or a message.
inline constexpr uint64_t kMagicPosition = 16;

// Returns kFailedPrecondition if an intact old message starts in the bytes [position, end) of `file`, which
// is the `.log` file of the segment at `place`. Other errors are those of the file. The code is not
// kDataLoss, because the broker may delete a corrupt replica and fetch it again. Blocks.
//
// A message is intact if its size fits the file, its key and its value, and its CRC-32 is correct. The search
// also finds messages behind damage. It skips record batches, even torn ones, because a producer can store
// the bytes of an old message in a record.
Status CheckNoOldMessages(const env::File& file, const SegmentPlace& place, uint64_t position, uint64_t end);

}  // namespace dohle::storage
