// Reader decodes the primitive types of the Kafka protocol from a buffer, including the flexible forms of
// KIP-482. The values that it returns point into the buffer, which must outlive them. The class is not
// thread-safe.
//
// Errors are sticky. After the first malformed or missing byte, every read returns zero or an empty value. A
// decoder can therefore read all fields and check status() once at the end.
//
// Reader is safe for untrusted input. It never reads past the end of the buffer, and it checks every length
// against the remaining bytes before memory is allocated. It also limits the total memory of the decoded
// arrays, because an element of three bytes on the wire can take a hundred bytes in memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "lib/base/uuid.h"
#include "lib/kafka/endian.h"
#include "lib/kafka/records.h"
#include "lib/kafka/text.h"

namespace dohle::kafka {

class Reader {
 public:
  // The decoded arrays of one message may take kBaseMemoryLimit bytes plus kMemoryPerByte times the size of
  // the buffer. That is enough for responses with millions of partitions.
  static constexpr size_t kBaseMemoryLimit = size_t{16} << 20;
  static constexpr size_t kMemoryPerByte = 4;

  explicit Reader(std::string_view buffer)
      : begin_(buffer.data()),
        cursor_(begin_),
        end_(begin_ + buffer.size()),
        memory_left_(kBaseMemoryLimit + kMemoryPerByte * buffer.size()) {}

  bool ok() const { return error_ == nullptr; }
  // Returns OK, or kInvalidArgument with the reason and the position of the first failure.
  absl::Status status() const;
  // Marks the reader as failed. `error` must be a string literal. Only the first failure is recorded. The
  // rest of the buffer is skipped, so empty() does not imply success.
  void Fail(const char* error);

  bool empty() const { return cursor_ == end_; }
  size_t remaining() const { return static_cast<size_t>(end_ - cursor_); }
  size_t position() const { return static_cast<size_t>(cursor_ - begin_); }

  bool Bool() { return Int8() != 0; }
  int8_t Int8() { return static_cast<int8_t>(BigEndian<uint8_t>()); }
  int16_t Int16() { return static_cast<int16_t>(BigEndian<uint16_t>()); }
  uint16_t Uint16() { return BigEndian<uint16_t>(); }
  int32_t Int32() { return static_cast<int32_t>(BigEndian<uint32_t>()); }
  uint32_t Uint32() { return BigEndian<uint32_t>(); }
  int64_t Int64() { return static_cast<int64_t>(BigEndian<uint64_t>()); }
  double Float64();
  Uuid ReadUuid();

  uint32_t UnsignedVarint();  // Reads at most 5 bytes.
  int32_t Varint();           // Reads at most 5 bytes in zigzag encoding.
  int64_t Varlong();          // Reads at most 10 bytes in zigzag encoding.
  // Returns the next `size` bytes. Fails if fewer bytes remain.
  std::string_view Raw(size_t size);
  void Skip(size_t size) { Raw(size); }

  // If `flexible` is true, lengths have the compact form (KIP-482). The Optional methods accept null if
  // `nullable` is true. In all other cases, null is an error. A string that is longer than 32,767 bytes is an
  // error too.
  Text String(bool flexible);
  std::optional<Text> OptionalString(bool flexible, bool nullable);
  Text Bytes(bool flexible);
  std::optional<Text> OptionalBytes(bool flexible, bool nullable);
  Records ReadRecords(bool flexible) { return Records(Sized(BytesLength(flexible, false)).view()); }
  std::optional<Records> OptionalRecords(bool flexible, bool nullable);

  // Reads the length of an array, and returns -1 if the array is null or the read fails. Each element takes
  // at least `min_element_size` bytes on the wire, which must be positive, and `element_memory` bytes when
  // decoded. That memory also counts towards the calling thread's DecodeLimit (decode_limit.h), if there is
  // one.
  int64_t ArrayLength(bool flexible, bool nullable, size_t min_element_size, size_t element_memory = 0);
  // Reads the marker byte of a nullable struct, and returns whether the struct is present.
  bool Present(bool nullable);

  // Reads a section of tagged fields, and calls `known(tag, field)` for each of them. `field` is a Reader for
  // just that field's value. If `known` returns false, the field is skipped. Otherwise it must have read the
  // whole value.
  template <typename Known>
  void TaggedFields(Known&& known) {
    const uint32_t count = UnsignedVarint();
    for (uint32_t i = 0; i < count && ok(); ++i) {
      const uint32_t tag = UnsignedVarint();
      const uint32_t size = UnsignedVarint();
      Reader field(Raw(size));
      if (!ok()) return;
      field.memory_left_ = memory_left_;
      if (!known(tag, field)) continue;
      memory_left_ = field.memory_left_;
      if (!field.ok()) {
        Fail(field.error_);
      } else if (!field.empty()) {
        Fail("tagged field is longer than its value");
      }
    }
  }
  void SkipTaggedFields();

 private:
  template <typename T>
  T BigEndian() {
    if (remaining() < sizeof(T)) [[unlikely]] {
      Fail("truncated number");
      return 0;
    }
    const T value = LoadBigEndian<T>(cursor_);
    cursor_ += sizeof(T);
    return value;
  }
  uint64_t VarintBits(int max_bytes);
  int64_t StringLength(bool flexible, bool nullable);  // Returns -1 for null and on failure.
  int64_t BytesLength(bool flexible, bool nullable);
  int64_t CheckedLength(int64_t length, bool nullable);
  Text Sized(int64_t length) { return length <= 0 ? Text() : Text(Raw(static_cast<size_t>(length))); }

  const char* begin_;
  const char* cursor_;
  const char* end_;
  size_t memory_left_;
  const char* error_ = nullptr;
  size_t error_position_ = 0;
};

}  // namespace dohle::kafka
