// Encodes and decodes the structs of this directory from one list of their fields. A struct takes part
// through an overload of Fields(), whose order is the stored format and must never change within a version.
#pragma once

#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "broker/archive/journal/journal_format.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/writer.h"

namespace dohle::archive {

template <typename T, typename Struct>
concept MaybeConst = std::is_same_v<const T, const Struct>;

class FieldEncoder {
 public:
  void operator()(const auto&... values) { (Write(values), ...); }
  // Returns the bytes, or an empty string if they exceed 2 GiB.
  std::string Finish() { return writer_.Finish().bytes; }

 private:
  void Write(const Uuid& id) { writer_.WriteUuid(id); }
  void Write(const std::string& bytes) { writer_.Bytes(bytes, true); }
  template <typename Tag, typename Rep>
  void Write(const StrongInt<Tag, Rep>& number) {
    Write(number.value());
  }
  template <typename T>
  void Write(const std::optional<T>& value) {
    writer_.Bool(value.has_value());
    if (value) Write(*value);
  }
  template <typename T>
  void Write(const std::vector<T>& values) {
    writer_.ArrayLength(values.size(), true);
    for (const T& value : values) Write(value);
  }
  template <typename T>
  void Write(const T& value) {
    if constexpr (std::is_scalar_v<T>) {
      writer_.Varlong(static_cast<int64_t>(value));
    } else {
      Fields(*this, value);
    }
  }

  kafka::Writer writer_;
};

// The decoder is safe for untrusted input. The caller must check the range of an enumeration.
class FieldDecoder {
 public:
  explicit FieldDecoder(std::string_view bytes) : reader_(bytes) {}

  void operator()(auto&... values) { (Read(values), ...); }
  bool ok() const { return reader_.ok(); }
  // Returns whether all bytes have been decoded without an error.
  bool done() const { return reader_.ok() && reader_.empty(); }

 private:
  void Read(Uuid& id) { id = reader_.ReadUuid(); }
  void Read(std::string& bytes) { bytes = reader_.Bytes(true).view(); }
  template <typename Tag, typename Rep>
  void Read(StrongInt<Tag, Rep>& number) {
    number = StrongInt<Tag, Rep>(static_cast<Rep>(reader_.Varlong()));
  }
  template <typename T>
  void Read(std::optional<T>& value) {
    if (reader_.Bool()) Read(value.emplace());
  }
  template <typename T>
  void Read(std::vector<T>& values) {
    const int64_t length = reader_.ArrayLength(true, false, 1, sizeof(T));
    if (length > 0) values.resize(static_cast<size_t>(length));
    for (T& value : values) Read(value);
  }
  template <typename T>
  void Read(T& value) {
    if constexpr (std::is_scalar_v<T>) {
      value = static_cast<T>(reader_.Varlong());
    } else {
      Fields(*this, value);
    }
  }

  kafka::Reader reader_;
};

void Fields(auto& codec, MaybeConst<PartitionId> auto& id) { codec(id.topic_id, id.index); }
void Fields(auto& codec, MaybeConst<storage::EpochStart> auto& entry) {
  codec(entry.epoch, entry.start_offset);
}
void Fields(auto& codec, MaybeConst<Chunk> auto& chunk) {
  codec(chunk.base_offset, chunk.end_offset, chunk.sequence, chunk.nonce, chunk.max_timestamp_ms,
        chunk.upload_time_ms, chunk.record_bytes, chunk.footer_bytes, chunk.footer_crc);
}
void Fields(auto& codec, MaybeConst<ArchivedLog> auto& log) {
  codec(log.sequence, log.start_offset, log.highest_end_offset, log.chunks, log.epochs, log.set_aside);
}
void Fields(auto& codec, MaybeConst<LogChange> auto& change) {
  codec(change.partition, change.leader_epoch, change.expected_sequence, change.truncate_to,
        change.advance_start_to, change.append, change.epochs, change.set_aside, change.release);
}
void Fields(auto& codec, MaybeConst<CommitHeader> auto& header) {
  codec(header.archive_id, header.sequence, header.id, header.previous_id, header.cluster_id, header.owner,
        header.controller_epoch, header.metadata_offset, header.time_ms);
}

}  // namespace dohle::archive
