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

  int32_t Varint() {
    const int64_t value = Read<5>();
    if (value < INT32_MIN || value > INT32_MAX) [[unlikely]]
      ok_ = false;
    return static_cast<int32_t>(value);
  }
  int64_t Varlong() { return Read<10>(); }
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
  template <int kMaxBytes>
  int64_t Read() {
    // Most numbers in a record need one byte, and nearly all others need two.
    if (end_ - at_ >= 2) [[likely]] {
      const auto first = static_cast<uint8_t>(at_[0]);
      if (first < 0x80) {
        ++at_;
        return static_cast<int64_t>(first >> 1) ^ -static_cast<int64_t>(first & 1);
      }
      const auto second = static_cast<uint8_t>(at_[1]);
      if (second < 0x80) {
        at_ += 2;
        const uint64_t bits = (first & 0x7fu) | (uint64_t{second} << 7);
        return static_cast<int64_t>(bits >> 1) ^ -static_cast<int64_t>(bits & 1);
      }
    }
    return ReadSlow(kMaxBytes);
  }
  [[gnu::noinline]] int64_t ReadSlow(int max_bytes) {
    uint64_t bits = 0;
    for (int i = 0; i < max_bytes && at_ != end_; ++i) {
      const auto byte = static_cast<uint8_t>(*at_++);
      bits |= uint64_t{byte & 0x7fu} << (7 * i);
      if ((byte & 0x80) == 0) return static_cast<int64_t>(bits >> 1) ^ -static_cast<int64_t>(bits & 1);
    }
    ok_ = false;
    return 0;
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
