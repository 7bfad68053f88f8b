// Computes CRC-32 with zlib's polynomial, the checksum of messages from before Kafka 0.11. Record batches use
// CRC-32C instead (lib/base/crc32c.h).
#pragma once

#include <cstdint>
#include <string_view>

namespace dohle::kafka {

// Returns the checksum of A followed by `data`, where `crc` is the checksum of A, or 0 if A is empty. The
// function is thread-safe.
uint32_t Crc32Extend(uint32_t crc, std::string_view data);

}  // namespace dohle::kafka
