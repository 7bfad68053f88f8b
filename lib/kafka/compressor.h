// Compresses data that arrives in pieces, without holding all of it in memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/kafka/compression.h"

namespace dohle::kafka {

// The output is one gzip member, one lz4 frame, one zstd frame or one snappy stream, because some clients
// stop reading after the first. For up to kChunkBytes of input, it is identical to the output of Compress().
//
// A Compressor holds the output, one chunk of input and the state of the codec. It is not thread-safe.
class Compressor {
 public:
  static constexpr size_t kChunkBytes = size_t{1} << 20;
  class Stream;

  // `level` has the same meaning as for Compress(). Compression stops soon after the output has exceeded
  // `max_output_bytes`. If the input is larger than kChunkBytes, the zstd level is limited to 19 to save
  // memory.
  Compressor(Codec codec, int level, size_t max_output_bytes = SIZE_MAX);
  Compressor(Compressor&&) noexcept;
  Compressor& operator=(Compressor&&) noexcept;
  ~Compressor();

  // Adds `data` to the input. Finish() reports any failure.
  void Write(std::string_view data);

  // Returns the compressed data, and may be called only once. Fails with kOutOfRange if the output exceeds
  // `max_output_bytes`, and with another code if the codec's library fails.
  absl::StatusOr<std::string> Finish();

 private:
  absl::Status CompressPending(bool last);

  Codec codec_;
  int level_;
  size_t max_output_bytes_;
  std::unique_ptr<Stream> stream_;  // This is null until the input exceeds one chunk.
  std::string pending_;
  std::string output_;
  absl::Status status_;
};

}  // namespace dohle::kafka
