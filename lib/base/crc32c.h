// Computes CRC-32C (Castagnoli, RFC 3720 appendix B.4), the checksum of Kafka's version 2 record batches. The
// functions are thread-safe.
#pragma once

#include <cstdint>
#include <string_view>

namespace dohle {

uint32_t Crc32c(std::string_view data);
// Returns the checksum of A followed by `data`, where `crc` is the checksum of A.
uint32_t Crc32cExtend(uint32_t crc, std::string_view data);

}  // namespace dohle
