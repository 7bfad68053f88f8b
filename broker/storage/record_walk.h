// Iterates over the records of an uncompressed batch, and does the minimum of work that is needed to reject
// malformed records. This loop is the per-record cost of a Produce request. Kafka also checks every record.
#pragma once

#include <cstdint>
#include <string_view>

namespace dohle::storage {

// Decodes the zigzag varints of a record. Unlike those of kafka::Reader, its methods are inline and have a
// fast path for short numbers, because each record contains at least six of them.
//
// It consumes values from the front of `bytes`, which must outlive the reader. After the first malformed or
// incomplete value, ok() returns false permanently, so the caller can check it once at the end.
class VarintReader {
 public:
  explicit VarintReader(std::string_view bytes) : at_(bytes.data()), end_(bytes.data() + bytes.size()) {}

  [[gnu::always_inline]] int32_t Varint() {
    const int64_t value = Read<5>();
    if (value < INT32_MIN || value > INT32_MAX) [[unlikely]]
      ok_ = false;
    return static_cast<int32_t>(value);
  }
  [[gnu::always_inline]] int64_t Varlong() { return Read<10>(); }
  std::string_view Raw(int64_t size) {
    if (size < 0 || size > end_ - at_) [[unlikely]] {
      ok_ = false;
      return {};
    }
    const std::string_view bytes(at_, static_cast<size_t>(size));
    at_ += size;
    return bytes;
  }
  bool ok() const { return ok_; }
  bool empty() const { return at_ == end_; }

 private:
  struct Decoded {
    uint64_t bits;
    const char* next;  // Null if the number is malformed or incomplete.
  };

  template <int kMaxBytes>
  [[gnu::always_inline]] int64_t Read() {
    uint64_t bits = 0;
    // Most numbers in a record need one byte, and nearly all others need two.
    if (at_ != end_ && static_cast<uint8_t>(at_[0]) < 0x80) [[likely]] {
      bits = static_cast<uint8_t>(*at_++);
    } else if (end_ - at_ >= 2 && static_cast<uint8_t>(at_[1]) < 0x80) [[likely]] {
      bits = (static_cast<uint8_t>(at_[0]) & 0x7fu) | (uint64_t{static_cast<uint8_t>(at_[1])} << 7);
      at_ += 2;
    } else {
      const Decoded decoded = DecodeLong(at_, end_, kMaxBytes);
      bits = decoded.bits;
      ok_ = ok_ && decoded.next != nullptr;
      at_ = decoded.next != nullptr ? decoded.next : end_;
    }
    return static_cast<int64_t>(bits >> 1) ^ -static_cast<int64_t>(bits & 1);
  }
  // This function is static, so that the compiler can keep the state of a reader in registers.
  [[gnu::noinline]] static Decoded DecodeLong(const char* at, const char* end, int max_bytes) {
    uint64_t bits = 0;
    for (int i = 0; i < max_bytes && at != end; ++i) {
      const auto byte = static_cast<uint8_t>(*at++);
      bits |= uint64_t{byte & 0x7fu} << (7 * i);
      if ((byte & 0x80) == 0) return {bits, at};
    }
    return {0, nullptr};
  }

  const char* at_;
  const char* end_;
  bool ok_ = true;
};

struct WalkedRecord {
  int64_t timestamp_delta = 0;
  int32_t offset_delta = 0;
  bool has_key = false;
};

// Calls `visit(index, record)` for each of the `count` records in `payload`. Returns null on success, and
// otherwise a static string that describes the error.
template <typename Visitor>
const char* WalkRecords(std::string_view payload, int32_t count, Visitor visit) {
  VarintReader all(payload);
  for (int32_t i = 0; i < count; ++i) {
    const int32_t size = all.Varint();
    VarintReader record(all.Raw(size));
    WalkedRecord walked;
    record.Raw(1);  // attributes, unused
    walked.timestamp_delta = record.Varlong();
    walked.offset_delta = record.Varint();
    const int32_t key_size = record.Varint();
    walked.has_key = key_size >= 0;
    if (key_size > 0) record.Raw(key_size);
    const int32_t value_size = record.Varint();
    if (value_size > 0) record.Raw(value_size);
    const int32_t headers = record.Varint();
    for (int32_t h = 0; h < headers && record.ok(); ++h) {
      record.Raw(record.Varint());
      const int32_t header_value_size = record.Varint();
      if (header_value_size > 0) record.Raw(header_value_size);
    }
    if (!all.ok() || !record.ok() || headers < 0) [[unlikely]]
      return "malformed record";
    if (!record.empty()) [[unlikely]]
      return "record is longer than its content";
    visit(i, walked);
  }
  return all.empty() ? nullptr : "unexpected bytes after the last record";
}

}  // namespace dohle::storage
