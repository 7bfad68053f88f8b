#include "lib/kafka/record.h"

#include <algorithm>
#include <cstring>
#include <type_traits>

#include "lib/base/status.h"
#include "lib/kafka/compressor.h"
#include "lib/kafka/reader.h"

namespace dohle::kafka {
namespace {

// The codecs write a block directly into a buffer that has room for it. The usual blocks of lz4 and snappy have at most
// this size.
constexpr size_t kStreamReadBytes = 64 * 1024;
// Skim() discards a larger record in pieces.
constexpr size_t kMaxBufferedSkimBytes = 16 * 1024;
constexpr size_t kMaxVarintSize = 5;
constexpr size_t kMaxVarlongSize = 10;
constexpr size_t kMinHeaderSize = 2;

std::optional<std::string_view> OptionalBytes(Reader& reader) {
  const int32_t length = reader.Varint();
  if (length < 0) return std::nullopt;
  return reader.Raw(static_cast<size_t>(length));
}

}  // namespace

std::vector<RecordHeader> EncodedHeaders::Decode() const {
  std::vector<RecordHeader> headers;
  Reader reader(bytes);
  for (int32_t i = 0; i < count && reader.ok(); ++i) {
    const std::string_view key = OptionalBytes(reader).value_or("");
    headers.push_back({key, OptionalBytes(reader)});
  }
  return headers;
}

StatusOr<RecordReader> RecordReader::Open(const RecordBatchView& batch, size_t max_size) {
  const std::optional<Codec> codec = batch.codec();
  if (!codec.has_value()) return InvalidArgumentError("unknown codec {}", batch.attributes() & kCodecMask);
  if (batch.record_count() < 0) return InvalidArgumentError("invalid record count {}", batch.record_count());
  RecordReader reader(batch, max_size);
  if (*codec == Codec::kNone) {
    reader.available_ = batch.payload();
  } else {
    DOHLE_ASSIGN_OR_RETURN(reader.stream_, Decompressor::Open(*codec, batch.payload(), max_size));
  }
  return reader;
}

bool RecordReader::Fail(std::string_view what) {
  if (status_.ok()) {
    status_ = InvalidArgumentError("record {} of the batch at offset {}: {}", index_,
                                   batch_.base_offset().value(), what);
  }
  return false;
}

bool RecordReader::MakeRoom(size_t size) {
  const size_t kept = available_.size();
  if (kept != 0 && available_.data() != buffer_.get()) std::memmove(buffer_.get(), available_.data(), kept);
  // The buffer grows with the data that really arrives, and not with the length that a record announces.
  if (capacity_ < kept + kStreamReadBytes) {
    const size_t capacity = std::min(2 * kept, size) + kStreamReadBytes + kMaxBufferedSkimBytes;
    char* const grown = static_cast<char*>(std::realloc(buffer_.get(), capacity));
    if (grown == nullptr) {
      status_ = MakeStatus(StatusCode::kResourceExhausted, "Cannot allocate {} bytes for a record", capacity);
      return false;
    }
    static_cast<void>(buffer_.release());  // realloc has taken over the old buffer.
    buffer_.reset(grown);
    capacity_ = capacity;
  }
  available_ = {buffer_.get(), kept};
  return true;
}

bool RecordReader::Fill(size_t size) {
  while (available_.size() < size) {
    if (stream_ == nullptr || !MakeRoom(size)) return false;
    const size_t kept = available_.size();
    const StatusOr<size_t> n = stream_->Read(buffer_.get() + kept, capacity_ - kept);
    if (!n.ok()) {
      decompression_failed_ = true;
      status_ = n.status();
      return false;
    }
    if (*n == 0) return false;
    decompressed_ += *n;
    if (decompressed_ > max_size_) {
      status_ = MakeStatus(StatusCode::kResourceExhausted, "the records of a batch have more than {} bytes",
                           max_size_);
      return false;
    }
    available_ = {buffer_.get(), kept + *n};
    if (copy_to_ != nullptr) copy_to_->Write(available_.substr(kept));
  }
  return true;
}

bool RecordReader::BeginRecord(size_t* length) {
  if (!status_.ok()) return false;
  if (index_ == batch_.record_count()) {
    if (Fill(1)) Fail("trailing bytes after the last record");
    return false;
  }
  Fill(kMaxVarintSize);
  if (!status_.ok()) return false;
  Reader reader(available_);
  const int32_t value = reader.Varint();
  if (!reader.ok() || value < 0) return Fail("length");
  if (value > max_record_bytes_) [[unlikely]]
    return Fail("the record exceeds max.decompressed.message.bytes");
  available_.remove_prefix(reader.position());
  *length = static_cast<size_t>(value);
  return true;
}

bool RecordReader::Next(Record* record) {
  size_t length = 0;
  return BeginRecord(&length) && Parse(length, record);
}

bool RecordReader::Skim(RecordOutline* outline) {
  size_t length = 0;
  if (!BeginRecord(&length)) return false;
  if (stream_ != nullptr && length > kMaxBufferedSkimBytes) return SkimLargeRecord(length, outline);
  Record record;
  if (!Parse(length, &record)) return false;
  *outline = {record.offset, record.timestamp_ms, record.key.has_value()};
  return true;
}

bool RecordReader::Parse(size_t length, Record* record) {
  if (!Fill(length)) return Fail("the record is truncated");
  const std::string_view body = available_.substr(0, length);
  Reader reader(body);
  reader.Int8();  // Skip the record attributes, which are unused.
  const int64_t timestamp_delta = reader.Varlong();
  const int32_t offset_delta = reader.Varint();
  record->key = OptionalBytes(reader);
  record->value = OptionalBytes(reader);
  const int32_t headers = reader.Varint();
  if (!reader.ok()) return Fail("the fields exceed the record length");
  if (headers < 0 || static_cast<size_t>(headers) > reader.remaining() / kMinHeaderSize)
    return Fail("invalid header count");
  record->headers = {headers, body.substr(reader.position())};
  for (int32_t i = 0; i < headers && reader.ok(); ++i) {
    if (!OptionalBytes(reader).has_value()) return Fail("a header has no key");
    OptionalBytes(reader);
  }
  if (!reader.ok() || !reader.empty()) return Fail("the fields do not match the record length");
  available_.remove_prefix(length);
  return EndRecord(offset_delta, timestamp_delta, &record->offset, &record->timestamp_ms);
}

bool RecordReader::EndRecord(int32_t offset_delta, int64_t timestamp_delta, Offset* offset,
                             int64_t* timestamp_ms) {
  if (offset_delta <= last_delta_ || offset_delta > batch_.last_offset_delta()) return Fail("offset");
  last_delta_ = offset_delta;
  *offset = batch_.base_offset() + offset_delta;
  // The sum is unsigned because a client's delta could overflow it.
  *timestamp_ms = batch_.timestamp_type() == TimestampType::kLogAppendTime
                      ? batch_.max_timestamp()
                      : static_cast<int64_t>(static_cast<uint64_t>(batch_.base_timestamp()) +
                                             static_cast<uint64_t>(timestamp_delta));
  ++index_;
  return true;
}

template <typename Number>
bool RecordReader::ReadNumber(size_t& left, Number* number) {
  const size_t size = std::min(left, kMaxVarlongSize);
  if (available_.size() < size && !Fill(size)) return Fail("the record is truncated");
  Reader reader(available_.substr(0, size));
  if constexpr (std::is_same_v<Number, int64_t>) {
    *number = reader.Varlong();
  } else {
    *number = reader.Varint();
  }
  if (!reader.ok()) return Fail("the fields exceed the record length");
  available_.remove_prefix(reader.position());
  left -= reader.position();
  return true;
}

bool RecordReader::Discard(size_t& left, size_t bytes) {
  if (bytes > left) return Fail("the fields exceed the record length");
  left -= bytes;
  while (bytes > available_.size()) {
    bytes -= available_.size();
    available_ = {};
    if (!Fill(1)) return Fail("the record is truncated");
  }
  available_.remove_prefix(bytes);
  return true;
}

bool RecordReader::DiscardField(size_t& left, bool* present) {
  int32_t length = 0;
  if (!ReadNumber(left, &length)) return false;
  *present = length >= 0;
  return length <= 0 || Discard(left, static_cast<size_t>(length));
}

bool RecordReader::SkimLargeRecord(size_t left, RecordOutline* outline) {
  constexpr size_t kAttributesBytes = 1;
  int64_t timestamp_delta = 0;
  int32_t offset_delta = 0;
  int32_t headers = 0;
  bool present = false;
  const bool read = Discard(left, kAttributesBytes) && ReadNumber(left, &timestamp_delta) &&
                    ReadNumber(left, &offset_delta) && DiscardField(left, &outline->has_key) &&
                    DiscardField(left, &present) && ReadNumber(left, &headers);
  if (!read) return false;
  if (headers < 0 || static_cast<size_t>(headers) > left / kMinHeaderSize)
    return Fail("invalid header count");
  for (int32_t i = 0; i < headers; ++i) {
    if (!DiscardField(left, &present)) return false;
    if (!present) return Fail("a header has no key");
    if (!DiscardField(left, &present)) return false;
  }
  if (left != 0) return Fail("the fields do not match the record length");
  return EndRecord(offset_delta, timestamp_delta, &outline->offset, &outline->timestamp_ms);
}

}  // namespace dohle::kafka
