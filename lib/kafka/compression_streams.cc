#include <lz4frame.h>
#include <snappy.h>
#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <cstring>
#include <limits>

#include "lib/base/status.h"
#include "lib/kafka/compression.h"
#include "lib/kafka/compression_internal.h"
#include "lib/kafka/endian.h"

namespace dohle::kafka {
namespace {

// This is the largest window that zstd level 22 uses and that the Java client accepts.
constexpr int kMaxZstdWindowLog = 27;

Status Malformed(std::string_view codec, std::string_view what) {
  return InvalidArgumentError("malformed {} data: {}", codec, what);
}

class Stored : public Decompressor {
 public:
  explicit Stored(std::string_view data) : data_(data) {}

  StatusOr<size_t> Read(char* buffer, size_t size) override {
    const size_t n = std::min(size, data_.size());
    if (n != 0) std::memcpy(buffer, data_.data(), n);
    data_.remove_prefix(n);
    return n;
  }

 private:
  std::string_view data_;
};

class Gzip : public Decompressor {
 public:
  explicit Gzip(std::string_view data) : data_(data) {}
  Gzip(const Gzip&) = delete;
  Gzip& operator=(const Gzip&) = delete;
  ~Gzip() override {
    if (open_) inflateEnd(&stream_);
  }

  bool Open() {
    constexpr int kGzipWindow = 15 + 16;  // Adding 16 selects the gzip format.
    open_ = inflateInit2(&stream_, kGzipWindow) == Z_OK;
    return open_;
  }

  StatusOr<size_t> Read(char* buffer, size_t size) override {
    stream_.next_out = reinterpret_cast<Bytef*>(buffer);
    const auto space = static_cast<uInt>(std::min<size_t>(size, std::numeric_limits<uInt>::max()));
    stream_.avail_out = space;
    while (stream_.avail_out == space) {
      Feed();
      if (ended_) {
        if (stream_.avail_in == 0) return 0;
        // A gzip file may consist of several members (RFC 1952).
        if (inflateReset(&stream_) != Z_OK) return Malformed("gzip", "reset");
        ended_ = false;
      }
      const uInt before = stream_.avail_in;
      const int result = inflate(&stream_, Z_NO_FLUSH);
      ended_ = result == Z_STREAM_END;
      if (result == Z_BUF_ERROR || (result == Z_OK && before == 0 && stream_.avail_out == space)) {
        return Malformed("gzip", "truncated input");
      }
      if (result != Z_OK && !ended_)
        return Malformed("gzip", stream_.msg != nullptr ? stream_.msg : "inflate");
    }
    return space - stream_.avail_out;
  }

 private:
  void Feed() {
    if (stream_.avail_in != 0) return;
    const size_t n = std::min<size_t>(data_.size(), std::numeric_limits<uInt>::max());
    stream_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(data_.data()));
    stream_.avail_in = static_cast<uInt>(n);
    data_.remove_prefix(n);
  }

  std::string_view data_;
  z_stream stream_{};
  bool open_ = false;
  bool ended_ = false;
};

class Snappy : public Decompressor {
 public:
  Snappy(std::string_view data, size_t max_block_size) : data_(data), max_block_size_(max_block_size) {
    framed_ = data_.starts_with(kXerialMagic);
  }

  StatusOr<size_t> Read(char* buffer, size_t size) override {
    while (used_ == block_.size()) {
      if (data_.empty()) return 0;
      std::string_view compressed;
      DOHLE_ASSIGN_OR_RETURN(compressed, NextBlock());
      DOHLE_ASSIGN_OR_RETURN(const size_t direct_bytes, Uncompress(compressed, buffer, size));
      if (direct_bytes > 0) return direct_bytes;
    }
    const size_t n = std::min(size, block_.size() - used_);
    std::memcpy(buffer, block_.data() + used_, n);
    used_ += n;
    return n;
  }

 private:
  // Removes the next compressed block from data_ and returns it. The block is empty if only headers were
  // left.
  StatusOr<std::string_view> NextBlock() {
    if (!framed_) return std::exchange(data_, {});
    // Several streams may be concatenated, and each has its own header.
    while (data_.starts_with(kXerialMagic)) {
      const size_t header = kXerialMagic.size() + kXerialVersions.size();
      if (data_.size() < header) return Malformed("snappy", "truncated input");
      data_.remove_prefix(header);
    }
    if (data_.empty()) return data_;
    if (data_.size() < sizeof(uint32_t)) return Malformed("snappy", "truncated input");
    const auto size = LoadBigEndian<uint32_t>(data_.data());
    data_.remove_prefix(sizeof(uint32_t));
    if (size > data_.size()) return Malformed("snappy", "truncated input");
    const std::string_view block = data_.substr(0, size);
    data_.remove_prefix(size);
    return block;
  }

  // Decompresses a block into `buffer` and returns its size if it fits. Otherwise stores it in block_ and returns 0.
  StatusOr<size_t> Uncompress(std::string_view compressed, char* buffer, size_t buffer_bytes) {
    used_ = 0;
    block_.clear();
    if (compressed.empty()) return 0;
    size_t size = 0;
    if (!snappy::GetUncompressedLength(compressed.data(), compressed.size(), &size)) {
      return Malformed("snappy", "invalid block length");
    }
    // A snappy copy element of 3 bytes yields at most 64 bytes. A length beyond this ratio must be forged, so
    // it is rejected before any memory is allocated.
    constexpr size_t kMaxRatio = 64;
    if (size > max_block_size_) {
      return MakeStatus(StatusCode::kResourceExhausted, "a snappy block exceeds {} bytes", max_block_size_);
    }
    if (size / kMaxRatio > compressed.size()) return Malformed("snappy", "invalid block length");
    const bool fits = size <= buffer_bytes;
    if (!fits) block_.resize(size);
    if (!snappy::RawUncompress(compressed.data(), compressed.size(), fits ? buffer : block_.data())) {
      block_.clear();
      return Malformed("snappy", "block");
    }
    return fits ? size : 0;
  }

  std::string_view data_;
  size_t max_block_size_;
  bool framed_ = false;
  std::string block_;  // The current block, of which used_ bytes have been returned.
  size_t used_ = 0;
};

// Creating the context of a codec costs more than decompressing a small batch, so each thread keeps one. A context is
// kept only if its buffers are small, and it is reset before its next use.
struct FreeContext {
  void operator()(LZ4F_dctx* context) const { LZ4F_freeDecompressionContext(context); }
  void operator()(ZSTD_DStream* context) const { ZSTD_freeDStream(context); }
};
thread_local std::unique_ptr<LZ4F_dctx, FreeContext> t_spare_lz4;
thread_local std::unique_ptr<ZSTD_DStream, FreeContext> t_spare_zstd;
// This is enough for the window of zstd's default level.
constexpr size_t kMaxSpareZstdBytes = size_t{3} << 20;

constexpr std::string_view kLz4Magic = "\x04\x22\x4d\x18";
constexpr int kIndependentBlocks = 0x20;  // A bit in the flag byte that follows the magic number.

// Accepts only the subset of the LZ4 format that Java clients and brokers can read, because other data must
// never be stored. That subset is one frame of independent blocks without a dictionary. Bytes after the frame
// are ignored.
class Lz4 : public Decompressor {
 public:
  explicit Lz4(std::string_view data) : data_(data) {}
  Lz4(const Lz4&) = delete;
  Lz4& operator=(const Lz4&) = delete;
  ~Lz4() override {
    if (frame_ended_ && has_small_blocks_) t_spare_lz4 = std::move(context_);
  }

  bool Open() {
    context_ = std::move(t_spare_lz4);
    if (LZ4F_dctx* created = nullptr;
        context_ == nullptr && LZ4F_isError(LZ4F_createDecompressionContext(&created, LZ4F_VERSION)) == 0)
      context_.reset(created);
    if (context_ == nullptr) return false;
    LZ4F_resetDecompressionContext(context_.get());
    return true;
  }

  StatusOr<size_t> Read(char* buffer, size_t size) override {
    if (!frame_begun_) DOHLE_RETURN_IF_ERROR(CheckFrame());
    while (!frame_ended_) {
      size_t produced = size;
      size_t consumed = data_.size();
      const size_t result =
          LZ4F_decompress(context_.get(), buffer, &produced, data_.data(), &consumed, nullptr);
      if (LZ4F_isError(result) != 0) return Malformed("lz4", LZ4F_getErrorName(result));
      data_.remove_prefix(consumed);
      frame_ended_ = result == 0;
      if (produced != 0) return produced;
      if (consumed == 0 && !frame_ended_) return Malformed("lz4", "truncated input");
    }
    return 0;
  }

 private:
  Status CheckFrame() {
    constexpr int kReservedFlags = 0x03;  // One of these bits now announces a dictionary id.
    if (data_.size() <= kLz4Magic.size()) return Malformed("lz4", "truncated input");
    if (!data_.starts_with(kLz4Magic)) return Malformed("lz4", "missing frame header");
    const int flags = data_[kLz4Magic.size()];
    if ((flags & kIndependentBlocks) == 0) return Malformed("lz4", "dependent blocks are not supported");
    if ((flags & kReservedFlags) != 0) return Malformed("lz4", "reserved flags are set");
    constexpr char kBlocksOf64KiB = LZ4F_max64KB << 4;  // The byte after the flags holds the block size.
    has_small_blocks_ = data_.substr(kLz4Magic.size() + 1).starts_with(kBlocksOf64KiB);
    frame_begun_ = true;
    return OkStatus();
  }

  std::string_view data_;
  std::unique_ptr<LZ4F_dctx, FreeContext> context_;
  bool has_small_blocks_ = false;
  bool frame_begun_ = false;
  bool frame_ended_ = false;
};

constexpr std::string_view kZstdMagic = "\x28\xb5\x2f\xfd";

class Zstd : public Decompressor {
 public:
  explicit Zstd(std::string_view data) : input_{data.data(), data.size(), 0} {}
  Zstd(const Zstd&) = delete;
  Zstd& operator=(const Zstd&) = delete;
  ~Zstd() override {
    if (stream_ != nullptr && !has_other_frames_ && ZSTD_sizeof_DStream(stream_.get()) <= kMaxSpareZstdBytes)
      t_spare_zstd = std::move(stream_);
  }

  bool Open() {
    stream_ = std::move(t_spare_zstd);
    if (stream_ == nullptr) stream_.reset(ZSTD_createDStream());
    return stream_ != nullptr && ZSTD_isError(ZSTD_DCtx_reset(stream_.get(), ZSTD_reset_session_only)) == 0 &&
           ZSTD_isError(ZSTD_DCtx_setParameter(stream_.get(), ZSTD_d_windowLogMax, kMaxZstdWindowLog)) == 0;
  }

  StatusOr<size_t> Read(char* buffer, size_t size) override {
    ZSTD_outBuffer output{buffer, size, 0};
    while (output.pos == 0) {
      if (input_.pos == input_.size && frame_ended_) return 0;
      const size_t before = input_.pos;
      // The library also decodes its formats before version 0.8, whose windows ZSTD_sizeof_DStream() does not count.
      const std::string_view input(static_cast<const char*>(input_.src), input_.size);
      if (before == 0 || frame_ended_) has_other_frames_ |= !input.substr(before).starts_with(kZstdMagic);
      const size_t result = ZSTD_decompressStream(stream_.get(), &output, &input_);
      if (ZSTD_isError(result) != 0) return Malformed("zstd", ZSTD_getErrorName(result));
      frame_ended_ = result == 0;
      if (output.pos == 0 && input_.pos == before && !frame_ended_)
        return Malformed("zstd", "truncated input");
    }
    return output.pos;
  }

 private:
  ZSTD_inBuffer input_;
  std::unique_ptr<ZSTD_DStream, FreeContext> stream_;
  bool has_other_frames_ = false;  // True if a frame has not started with kZstdMagic.
  bool frame_ended_ = false;
};

template <typename Stream>
StatusOr<std::unique_ptr<Decompressor>> Opened(std::string_view data) {
  auto stream = std::make_unique<Stream>(data);
  if (!stream->Open())
    return MakeStatus(StatusCode::kResourceExhausted, "not enough memory to decompress the data");
  return stream;
}

}  // namespace

StatusOr<std::unique_ptr<Decompressor>> Decompressor::Open(Codec codec, std::string_view data,
                                                           size_t max_block_size) {
  switch (codec) {
    case Codec::kNone:
      return std::make_unique<Stored>(data);
    case Codec::kGzip:
      return Opened<Gzip>(data);
    case Codec::kSnappy:
      return std::make_unique<Snappy>(data, max_block_size);
    case Codec::kLz4:
      return Opened<Lz4>(data);
    case Codec::kZstd:
      return Opened<Zstd>(data);
  }
  return InvalidArgumentError("unknown codec {}", static_cast<int>(codec));
}

}  // namespace dohle::kafka
