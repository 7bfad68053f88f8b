// Private declarations that the compression sources share.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "lib/kafka/compression.h"

namespace dohle::kafka {

// Reads `stream` to its end. Returns the same errors as Decompress().
absl::StatusOr<std::string> ReadAll(Decompressor& stream, Codec codec, size_t max_size);

// The snappy-java framing starts with a magic string, a version and the oldest compatible version. Each block
// then consists of its compressed size as an int32, followed by raw snappy data.
inline constexpr std::string_view kXerialMagic{"\x82SNAPPY\0", 8};
inline constexpr std::string_view kXerialVersions{"\0\0\0\1\0\0\0\1", 8};

}  // namespace dohle::kafka
