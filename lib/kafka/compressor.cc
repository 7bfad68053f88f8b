#include "lib/kafka/compressor.h"

#include <lz4frame.h>
#include <lz4hc.h>
#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <utility>

#include "lib/base/status.h"
#include "lib/kafka/compression_internal.h"

namespace dohle::kafka {

class Compressor::Stream {
 public:
  Stream() = default;
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;
  virtual ~Stream() = default;

  // Both methods append to `output`, and return false if the library fails.
  virtual bool Begin(int /*level*/, std::string& /*output*/) { return true; }
  virtual bool Add(std::string_view chunk, bool last, std::string& output) = 0;
};

namespace {

constexpr size_t kOutputStepBytes = 64 * 1024;

// Appends `bytes` bytes to `output` and returns their address.
char* Extend(std::string& output, size_t bytes) {
  output.resize(output.size() + bytes);
  return output.data() + output.size() - bytes;
}

class CopyingStream : public Compressor::Stream {
 public:
  bool Add(std::string_view chunk, bool, std::string& output) override {
    output += chunk;
    return true;
  }
};

class GzipStream : public Compressor::Stream {
 public:
  ~GzipStream() override { deflateEnd(&stream_); }

  bool Begin(int level, std::string&) override {
    constexpr int kWindowBitsForGzip = 15 + 16;
    constexpr int kMemoryLevel = 8;
    const int zlib_level =
        level == kDefaultCompressionLevel ? Z_DEFAULT_COMPRESSION : std::clamp(level, 1, 9);
    return deflateInit2(&stream_, zlib_level, Z_DEFLATED, kWindowBitsForGzip, kMemoryLevel,
                        Z_DEFAULT_STRATEGY) == Z_OK;
  }

  bool Add(std::string_view chunk, bool last, std::string& output) override {
    stream_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(chunk.data()));
    stream_.avail_in = static_cast<uInt>(chunk.size());
    int result = Z_OK;
    do {
      stream_.next_out = reinterpret_cast<Bytef*>(Extend(output, kOutputStepBytes));
      stream_.avail_out = kOutputStepBytes;
      result = deflate(&stream_, last ? Z_FINISH : Z_NO_FLUSH);
      output.resize(output.size() - stream_.avail_out);
    } while (result == Z_OK && stream_.avail_out == 0);
    return last ? result == Z_STREAM_END : result != Z_STREAM_ERROR;
  }

 private:
  z_stream stream_{};
};

class SnappyStream : public Compressor::Stream {
 public:
  bool Add(std::string_view chunk, bool, std::string& output) override {
    const StatusOr<std::string> blocks = Compress(Codec::kSnappy, chunk);
    if (!blocks.ok()) return false;
    // The blocks are independent of each other, so only the header must not be repeated.
    output.append(*blocks, output.empty() ? 0 : kXerialMagic.size() + kXerialVersions.size());
    return true;
  }
};

class Lz4Stream : public Compressor::Stream {
 public:
  ~Lz4Stream() override { LZ4F_freeCompressionContext(context_); }

  bool Begin(int level, std::string& output) override {
    preferences_.frameInfo.blockMode = LZ4F_blockIndependent;
    preferences_.frameInfo.blockSizeID = LZ4F_max64KB;
    preferences_.compressionLevel =
        level == kDefaultCompressionLevel ? 0 : std::clamp(level, 1, LZ4HC_CLEVEL_MAX);
    if (LZ4F_isError(LZ4F_createCompressionContext(&context_, LZ4F_VERSION)) != 0) return false;
    constexpr size_t kSpace = LZ4F_HEADER_SIZE_MAX;
    return Trim(LZ4F_compressBegin(context_, Extend(output, kSpace), kSpace, &preferences_), kSpace, output);
  }

  bool Add(std::string_view chunk, bool last, std::string& output) override {
    const size_t space = LZ4F_compressBound(chunk.size(), &preferences_);
    const size_t result =
        LZ4F_compressUpdate(context_, Extend(output, space), space, chunk.data(), chunk.size(), nullptr);
    if (!Trim(result, space, output)) return false;
    return !last || Trim(LZ4F_compressEnd(context_, Extend(output, space), space, nullptr), space, output);
  }

 private:
  // Removes the part of the last `space` bytes that the library did not use.
  static bool Trim(size_t result, size_t space, std::string& output) {
    if (LZ4F_isError(result) != 0) return false;
    output.resize(output.size() - space + result);
    return true;
  }

  LZ4F_cctx* context_ = nullptr;
  LZ4F_preferences_t preferences_{};
};

class ZstdStream : public Compressor::Stream {
 public:
  ~ZstdStream() override { ZSTD_freeCCtx(context_); }

  bool Begin(int level, std::string&) override {
    // Higher levels need up to 800 MB for input of unknown size.
    constexpr int kMaxStreamingLevel = 19;
    const int zstd_level = level == kDefaultCompressionLevel
                               ? ZSTD_CLEVEL_DEFAULT
                               : std::clamp(level, ZSTD_minCLevel(), kMaxStreamingLevel);
    return context_ != nullptr &&
           ZSTD_isError(ZSTD_CCtx_setParameter(context_, ZSTD_c_compressionLevel, zstd_level)) == 0;
  }

  bool Add(std::string_view chunk, bool last, std::string& output) override {
    ZSTD_inBuffer input{chunk.data(), chunk.size(), 0};
    size_t unflushed = 0;
    do {
      ZSTD_outBuffer space{Extend(output, kOutputStepBytes), kOutputStepBytes, 0};
      unflushed = ZSTD_compressStream2(context_, &space, &input, last ? ZSTD_e_end : ZSTD_e_continue);
      if (ZSTD_isError(unflushed) != 0) return false;
      output.resize(output.size() - (space.size - space.pos));
    } while (input.pos < input.size || (last && unflushed != 0));
    return true;
  }

 private:
  ZSTD_CCtx* const context_ = ZSTD_createCCtx();
};

std::unique_ptr<Compressor::Stream> NewStream(Codec codec) {
  switch (codec) {
    case Codec::kGzip:
      return std::make_unique<GzipStream>();
    case Codec::kSnappy:
      return std::make_unique<SnappyStream>();
    case Codec::kLz4:
      return std::make_unique<Lz4Stream>();
    case Codec::kZstd:
      return std::make_unique<ZstdStream>();
    case Codec::kNone:
      break;
  }
  return std::make_unique<CopyingStream>();
}

}  // namespace

Compressor::Compressor(Codec codec, int level, size_t max_output_bytes)
    : codec_(codec), level_(level), max_output_bytes_(max_output_bytes) {}
Compressor::Compressor(Compressor&&) noexcept = default;
Compressor& Compressor::operator=(Compressor&&) noexcept = default;
Compressor::~Compressor() = default;

void Compressor::Write(std::string_view data) {
  while (!data.empty() && status_.ok()) {
    if (pending_.size() == kChunkBytes) status_ = CompressPending(/*last=*/false);
    const std::string_view part = data.substr(0, kChunkBytes - pending_.size());
    pending_ += part;
    data.remove_prefix(part.size());
  }
}

StatusOr<std::string> Compressor::Finish() {
  DOHLE_RETURN_IF_ERROR(status_);
  DOHLE_RETURN_IF_ERROR(CompressPending(/*last=*/true));
  stream_.reset();
  return std::move(output_);
}

Status Compressor::CompressPending(bool last) {
  if (stream_ == nullptr && last) {
    DOHLE_ASSIGN_OR_RETURN(output_, Compress(codec_, pending_, level_));
  } else {
    const bool first = stream_ == nullptr;
    if (first) stream_ = NewStream(codec_);
    if ((first && !stream_->Begin(level_, output_)) || !stream_->Add(pending_, last, output_))
      return MakeStatus(StatusCode::kInternal, "The {} library failed to compress the data", Name(codec_));
  }
  pending_.clear();
  if (output_.size() <= max_output_bytes_) return OkStatus();
  return MakeStatus(StatusCode::kOutOfRange, "The {} output exceeds {} bytes", Name(codec_),
                    max_output_bytes_);
}

}  // namespace dohle::kafka
