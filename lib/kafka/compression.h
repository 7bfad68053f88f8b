// The compression codecs of record batches:
//   gzip    RFC 1952.
//   snappy  The "xerial" framing of snappy-java. Raw snappy can also be read.
//   lz4     A frame of independent blocks, as the Java client requires.
//   zstd    RFC 8878 and KIP-110.
//
// The caller always limits the size of the decompressed output, which is produced incrementally. A small
// input that claims to be huge therefore does not cause a large allocation. The functions are thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace dohle::kafka {

// The values are the codec ids in the attributes of a batch.
enum class Codec : int8_t { kNone = 0, kGzip = 1, kSnappy = 2, kLz4 = 3, kZstd = 4 };

// Returns nullopt for an unknown id.
std::optional<Codec> CodecFromId(int id);
// Returns "none", "gzip", "snappy", "lz4" or "zstd", as in a producer's `compression.type` setting. The topic
// setting of that name uses "uncompressed" instead of "none".
std::string_view Name(Codec codec);

// Selects the default level of the codec. Other valid levels are 1 to 9 for gzip, 1 to 17 for lz4, and
// -131072 to 22 for zstd (KIP-390). snappy has no levels. A level outside the codec's range is clamped.
inline constexpr int kDefaultCompressionLevel = INT32_MIN;

// Returns the compressed data. Returns kResourceExhausted if memory runs out, and kInternal if the codec's
// library fails.
absl::StatusOr<std::string> Compress(Codec codec, std::string_view data,
                                     int level = kDefaultCompressionLevel);

// Returns the decompressed data. Returns kInvalidArgument if the input is malformed or truncated, and
// kResourceExhausted if the result would exceed `max_size` bytes.
absl::StatusOr<std::string> Decompress(Codec codec, std::string_view data, size_t max_size);

// Decompresses data incrementally. `data` must outlive the object, which is not thread-safe. It needs memory
// for the codec's window. For zstd that is at most 128 MiB, of which only the used part is touched. For
// snappy it is one block of at most `max_block_size` bytes.
class Decompressor {
 public:
  virtual ~Decompressor() = default;

  // Creates a decompressor for `data`. Success does not mean that the data is valid, because Read() detects
  // malformed input only when it reaches the fault.
  static absl::StatusOr<std::unique_ptr<Decompressor>> Open(Codec codec, std::string_view data,
                                                            size_t max_block_size);

  // Reads up to `size` bytes and returns their number, or 0 at the end of the data. `size` must be positive.
  // Returns kInvalidArgument if the input is malformed or truncated.
  virtual absl::StatusOr<size_t> Read(char* buffer, size_t size) = 0;
};

}  // namespace dohle::kafka
