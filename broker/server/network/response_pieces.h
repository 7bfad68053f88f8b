// Splits encoded responses into the pieces that a connection writes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "broker/server/network/memory_account.h"
#include "lib/env/file_system.h"
#include "lib/kafka/writer.h"

namespace dohle::server {

// Describes the unsent part of a contiguous piece of a response.
struct ResponsePiece {
  std::string_view bytes;                 // The bytes to send, if the piece is in memory.
  const env::FileSlice* slice = nullptr;  // The file range to send, if `bytes` is empty.
  uint64_t done = 0;                      // The number of bytes of `slice` that have been sent.
};

// Holds the pieces of several responses in the order of sending. Small file ranges are copied into memory, so that
// they are sent in the same write and the same packet as the surrounding bytes. Use it only on the thread of the
// connection.
class ResponsePieces {
 public:
  // `memory` must outlive this object.
  explicit ResponsePieces(MemoryAccount& memory) : memory_(memory) {}
  ResponsePieces(const ResponsePieces&) = delete;
  ResponsePieces& operator=(const ResponsePieces&) = delete;
  ~ResponsePieces() { memory_.Release(charged_bytes_); }

  // Appends the pieces of `message`, which must outlive this object. No piece is empty.
  void Add(const kafka::EncodedMessage& message);
  // Charges the copies and the list of pieces to the account. Call it before waiting for the socket. Further calls
  // do nothing.
  void ChargeOnce();
  // Skips the `bytes` that a gathered write has sent, starting at the piece with the index `*first`. Afterwards,
  // `*first` is the index of the first piece with unsent bytes.
  void SkipWrittenBytes(size_t* first, size_t bytes);

  // Returns the pieces. The result is valid until the next call of Add().
  std::span<ResponsePiece> pieces() { return pieces_; }

 private:
  bool TryCopy(const env::FileSlice& slice);

  MemoryAccount& memory_;
  absl::InlinedVector<ResponsePiece, 8> pieces_;
  absl::InlinedVector<std::unique_ptr<char[]>, 2> copies_;
  size_t charged_bytes_ = 0;
  uint64_t copied_bytes_ = 0;
};

}  // namespace dohle::server
