// Splits the byte stream of a connection into request frames. A frame is a 32-bit size followed by that many
// bytes.
//
// The announced size is not trusted. While memory is plentiful, a frame of typical size gets its whole buffer
// at once, so that it is never copied. Otherwise the buffer grows with the bytes that have arrived.
//
// The classes belong to one connection and its executor.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "lib/base/status.h"
#include "lib/env/task.h"
#include "lib/env/transport.h"

namespace dohle::server {

class MemoryAccount;

// The bytes of one request, without their size. Moving a frame does not move the bytes. The destructor
// releases the frame's charge from its account, which must outlive the frame.
class Frame {
 public:
  explicit Frame(MemoryAccount& account) : account_(&account) {}
  Frame(Frame&& other) noexcept;
  Frame& operator=(Frame&& other) noexcept;
  ~Frame() { Free(0); }

  std::string_view bytes() const { return {data_.get(), size_}; }
  std::span<char> writable() { return {data_.get(), size_}; }

  // Enlarges the buffer by `bytes`, which the caller has already charged to the account.
  void Grow(size_t bytes);
  // Frees the buffer. At most `kept_bytes` of its charge remain.
  void Free(size_t kept_bytes);

 private:
  struct FreeBuffer {
    void operator()(char* data) const { std::free(data); }
  };

  std::unique_ptr<char, FreeBuffer> data_;
  size_t size_ = 0;
  size_t charged_bytes_ = 0;
  MemoryAccount* account_;
};

class FrameReader {
 public:
  // `max_frame_bytes` is socket.request.max.bytes. `received` holds bytes that the caller has already read
  // from the connection. The connection and the account must outlive the reader.
  FrameReader(env::Connection& connection, size_t max_frame_bytes, MemoryAccount& account,
              std::string received = "");

  // Returns the next frame, or one of these errors:
  //  - kOutOfRange if the stream ended between two frames,
  //  - kUnavailable if the connection failed, was closed, or ended inside a frame,
  //  - kInvalidArgument if the size is not positive or too large,
  //  - kUnimplemented if the bytes belong to another protocol, such as TLS.
  //
  // The reader reports to the account when it waits for the rest of a frame. It has no timeout of its own.
  env::Task<StatusOr<Frame>> Next();

  // Limits the following frames to `max_bytes`, and makes the reader read ahead as little as possible. If
  // `allow_empty` is true, a frame may be empty. SASL authentication uses this until it calls LiftLimit().
  void Limit(size_t max_bytes, bool allow_empty) {
    max_frame_bytes_ = std::min(max_bytes, configured_max_bytes_);
    limited_ = true;
    allow_empty_ = allow_empty;
  }
  void LiftLimit() {
    max_frame_bytes_ = configured_max_bytes_;
    limited_ = allow_empty_ = false;
  }

  // Frees the bytes that have been read ahead. Next() must not be running, and must not be called afterwards.
  void DiscardBuffer() { Consume(unconsumed().size()); }

  // Returns whether the reader has waited for the start of a frame since the last call. In that case, other
  // connections have had their turn.
  bool TakeWaited() { return std::exchange(waited_, false); }

 private:
  std::string_view unconsumed() const { return std::string_view(buffered_).substr(consumed_); }

  // Returns a frame of the announced size that starts with the contents of `bytes`. `bytes` must be a size followed
  // by at most that many bytes, which is true for most reads. Returns nothing if they are not, if they hold only the
  // size, if the size exceeds kMaxMediumRequestBytes or the limit on frames, or if memory is not plentiful.
  std::optional<Frame> TryBeginFrame(std::string_view bytes);
  // Reads the frame whose size is at the start of the buffered bytes.
  env::Task<StatusOr<Frame>> ReadBufferedFrame(size_t size);
  // Reads the remainder of a frame of `size` bytes, of which `frame` holds the first `filled`.
  env::Task<StatusOr<Frame>> FinishFrame(Frame frame, size_t filled, size_t size);
  // Returns the error for an invalid size at the start of the buffered bytes.
  Status InvalidSize(int32_t size) const;
  void Consume(size_t bytes);
  void UpdateBufferCharge();

  env::Connection& connection_;
  const size_t configured_max_bytes_;
  size_t max_frame_bytes_;
  bool limited_ = false;
  bool allow_empty_ = false;
  MemoryAccount& account_;
  std::string buffered_;  // The bytes that have been read but do not belong to a Frame yet.
  size_t consumed_ = 0;   // The number of bytes at the start of `buffered_` that are no longer needed.
  size_t buffer_charge_bytes_ = 0;
  bool waited_ = false;
};

}  // namespace dohle::server
