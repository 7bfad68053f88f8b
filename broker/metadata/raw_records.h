// Decodes the records that an image keeps in MetadataImage::others, such as SCRAM credentials and delegation
// tokens. A result borrows its text from the image, which must outlive it. Records that cannot be decoded are
// treated as missing. The functions are pure.
#pragma once

#include <optional>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "broker/metadata/image.h"
#include "lib/kafka/messages/metadata_record.h"

namespace dohle::metadata {

// Returns the framed record in `bytes` if it has the type Record. The result borrows from `bytes`.
template <typename Record>
std::optional<Record> DecodeRecordAs(std::string_view bytes) {
  auto decoded = kafka::DecodeMetadataRecord(bytes);
  Record* record = decoded.ok() ? std::get_if<Record>(&*decoded) : nullptr;
  if (record == nullptr) return std::nullopt;
  return std::move(*record);
}

// Returns the record with the given identity (see record_identity.h).
template <typename Record>
std::optional<Record> FindStoredRecord(const MetadataImage& image, std::string_view identity) {
  const RawRecord* raw = image.others.Find(identity);
  return raw == nullptr ? std::nullopt : DecodeRecordAs<Record>(raw->value);
}

// Returns all records of one type, in no particular order.
template <typename Record>
std::vector<Record> StoredRecords(const MetadataImage& image) {
  std::vector<Record> records;
  for (const auto& [identity, raw] : image.others) {
    if (raw.type != Record::kMetadataRecordType) continue;
    if (std::optional<Record> record = DecodeRecordAs<Record>(raw.value))
      records.push_back(*std::move(record));
  }
  return records;
}

}  // namespace dohle::metadata
