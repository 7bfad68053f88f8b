// Writer and SizeCounter are the two sinks of the generated encoders. They have the same methods. Writer
// writes the bytes and SizeCounter only counts them, so a message's computed size always matches its
// encoding.
//
// Lengths are compact (KIP-482) if `flexible`. A value that is too long for its length field is never
// truncated. It fails the sink instead, and Writer::Finish() then returns an error and no bytes. Encoders
// therefore write all fields without checking, and their caller checks the result once.
//
// Null is written as an empty value in versions in which the field is not `nullable`. This concerns only old
// versions of a few requests and responses. No stored record has such a field.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/base/uuid.h"
#include "lib/env/file_system.h"
#include "lib/kafka/endian.h"
#include "lib/kafka/records.h"
#include "lib/kafka/text.h"

namespace dohle::kafka {

// The longest string that the protocol can carry, in the compact form as well.
inline constexpr size_t kMaxStringBytes = std::numeric_limits<int16_t>::max();

// Data that is sent between bytes[position - 1] and bytes[position] of an EncodedMessage without being
// copied.
struct Splice {
  size_t position = 0;
  std::variant<std::string_view, env::FileSlice> what;  // The bytes of a view must outlive the message.
};

struct EncodedMessage {
  std::string bytes;
  std::vector<Splice> splices;  // Sorted by position. Splices at the same position are sent in order.
  // If the message could not be encoded, this string literal states why, and the other fields are empty.
  const char* error = nullptr;

  uint64_t size() const;  // Returns the total size, including the splices.
};

// Returns the whole message in memory, with its file slices read. Returns kInvalidArgument if the message
// could not be encoded, and the error of the read if a file slice cannot be read. The reads may block. Use it
// only for small messages.
absl::StatusOr<std::string> Flatten(const EncodedMessage& message);

// Returns the bytes of a message, or kInvalidArgument if it could not be encoded. Aborts the process if the
// message has splices.
absl::StatusOr<std::string> TakeBytes(EncodedMessage message);

// Returns the bytes that a checked encoder has produced, and aborts the process if the encoder has failed.
// Use it only if all values are known to fit, because they are constants or were decoded from the same
// format.
std::string BytesOrDie(absl::StatusOr<std::string> encoded);

// Returns the longest prefix of a human-readable message that fits into a string of the protocol and does not
// end within a UTF-8 character.
std::string_view ShortenErrorMessage(std::string_view message);

// The base class of both sinks, which implements all protocol types with four primitives. `Derived` must
// supply Raw(data, size), Number(T), Uvarint(uint64_t) and Part(part).
template <typename Derived>
class Sink {
 public:
  void Bool(bool value) { self().Number(static_cast<uint8_t>(value)); }
  void Int8(int8_t value) { self().Number(value); }
  void Int16(int16_t value) { self().Number(value); }
  void Uint16(uint16_t value) { self().Number(value); }
  void Int32(int32_t value) { self().Number(value); }
  void Uint32(uint32_t value) { self().Number(value); }
  void Int64(int64_t value) { self().Number(value); }
  void Float64(double value) { self().Number(std::bit_cast<uint64_t>(value)); }
  void WriteUuid(const Uuid& id) {
    self().Raw(reinterpret_cast<const char*>(id.bytes().data()), id.bytes().size());
  }

  void UnsignedVarint(uint32_t value) { self().Uvarint(value); }
  void Varint(int32_t value) {
    self().Uvarint((static_cast<uint32_t>(value) << 1) ^ static_cast<uint32_t>(value >> 31));
  }
  void Varlong(int64_t value) {
    self().Uvarint((static_cast<uint64_t>(value) << 1) ^ static_cast<uint64_t>(value >> 63));
  }
  void Raw(std::string_view bytes) { self().Raw(bytes.data(), bytes.size()); }

  void String(std::string_view text, bool flexible) {
    if (text.size() > kMaxStringBytes) [[unlikely]] {
      error_ = "a string is longer than 32767 bytes";
      return;
    }
    StringLength(static_cast<int32_t>(text.size()), flexible);
    Raw(text);
  }
  void OptionalString(const std::optional<Text>& text, bool flexible, bool nullable) {
    if (text.has_value()) {
      String(*text, flexible);
    } else {
      StringLength(nullable ? -1 : 0, flexible);
    }
  }
  // Writes the error message of a response. This is the only kind of value that is shortened to fit. It may
  // quote a name of any length from the request, and the client must still receive the error code.
  void ErrorMessage(const std::optional<Text>& text, bool flexible, bool nullable) {
    if (text.has_value()) {
      String(ShortenErrorMessage(*text), flexible);
    } else {
      StringLength(nullable ? -1 : 0, flexible);
    }
  }
  void Bytes(std::string_view bytes, bool flexible) {
    Length(static_cast<int64_t>(bytes.size()), flexible);
    Raw(bytes);
  }
  void OptionalBytes(const std::optional<Text>& bytes, bool flexible, bool nullable) {
    if (bytes.has_value()) {
      Bytes(*bytes, flexible);
    } else {
      Length(nullable ? -1 : 0, flexible);
    }
  }
  void WriteRecords(const Records& records, bool flexible) {
    Length(static_cast<int64_t>(records.size()), flexible);
    for (const Records::Part& part : records.parts()) self().Part(part);
  }
  void OptionalRecords(const std::optional<Records>& records, bool flexible, bool nullable) {
    if (records.has_value()) {
      WriteRecords(*records, flexible);
    } else {
      Length(nullable ? -1 : 0, flexible);
    }
  }

  void ArrayLength(size_t size, bool flexible) { Length(static_cast<int64_t>(size), flexible); }
  void NullArray(bool flexible, bool nullable) { Length(nullable ? -1 : 0, flexible); }
  // Writes the marker byte that precedes a nullable struct.
  void Present(bool present) { Int8(present ? 1 : -1); }

  // Writes one tagged field. `write(sink)` must write its value, and is called twice, first with a
  // SizeCounter.
  template <typename Write>
  void Tagged(uint32_t tag, Write&& write);

 protected:
  // States why a value could not be written. It is null if all values were written.
  const char* error_ = nullptr;

 private:
  Derived& self() { return static_cast<Derived&>(*this); }
  void StringLength(int32_t length, bool flexible) {
    if (flexible) {
      self().Uvarint(static_cast<uint32_t>(length + 1));
    } else {
      Int16(static_cast<int16_t>(length));
    }
  }
  void Length(int64_t length, bool flexible) {
    if (length > std::numeric_limits<int32_t>::max()) [[unlikely]] {
      error_ = "a length does not fit into 31 bits";
      return;
    }
    if (flexible) {
      self().Uvarint(static_cast<uint32_t>(length + 1));
    } else {
      Int32(static_cast<int32_t>(length));
    }
  }
};

class SizeCounter : public Sink<SizeCounter> {
 public:
  using Sink::Raw;
  size_t size() const { return size_; }

  template <typename T>
  void Number(T) {
    size_ += sizeof(T);
  }
  void Uvarint(uint64_t value) { size_ += static_cast<size_t>((std::bit_width(value | 1) + 6) / 7); }
  void Raw(const char*, size_t size) { size_ += size; }
  void Part(const Records::Part& part) { size_ += PartSize(part); }

 private:
  size_t size_ = 0;
};

class Writer : public Sink<Writer> {
 public:
  // Borrowed records of at least this size are spliced instead of copied.
  static constexpr size_t kMinSpliceSize = 4096;

  Writer() = default;
  // Reserves `expected` bytes, which should be EncodedSize() minus the bytes that will be spliced. The buffer
  // grows if more are needed.
  explicit Writer(size_t expected) { Grow(expected); }

  using Sink::Raw;
  size_t size() const { return used_; }  // The splices are not included.

  // Returns the message and leaves the Writer empty. If a value did not fit, or if the whole message is too
  // long for the 32-bit length of a frame, the result has its `error` set and contains no data.
  EncodedMessage Finish();

  template <typename T>
  void Number(T value) {
    Reserve(sizeof(T));
    StoreBigEndian(buffer_.data() + used_, value);
    used_ += sizeof(T);
  }
  void Uvarint(uint64_t value) {
    if (value < 0x80) return Number(static_cast<uint8_t>(value));
    LongUvarint(value);
  }
  void Raw(const char* data, size_t size) {
    if (size == 0) return;
    Reserve(size);
    std::memcpy(buffer_.data() + used_, data, size);
    used_ += size;
  }
  void Part(const Records::Part& part);

 private:
  void Reserve(size_t size) {
    if (buffer_.size() - used_ < size) [[unlikely]]
      Grow(size);
  }
  void Grow(size_t size);
  void LongUvarint(uint64_t value);

  std::string buffer_;  // Only the first used_ bytes have been written.
  size_t used_ = 0;
  std::vector<Splice> splices_;
};

template <typename Derived>
template <typename Write>
void Sink<Derived>::Tagged(uint32_t tag, Write&& write) {
  SizeCounter size;
  write(size);
  UnsignedVarint(tag);
  UnsignedVarint(static_cast<uint32_t>(size.size()));
  write(self());
}

}  // namespace dohle::kafka
