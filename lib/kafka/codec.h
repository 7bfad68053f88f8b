// Encodes and decodes complete messages, including the prefixed forms in which Kafka stores them. A decoded
// message points into the input bytes, which must outlive it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/writer.h"

namespace dohle::kafka {

// Decodes a message that must fill `bytes` exactly. Returns kInvalidArgument if it is malformed or is
// followed by more bytes, and kUnimplemented if the version is unknown.
template <typename M>
absl::Status DecodeFromBytes(std::string_view bytes, int16_t version, M* message) {
  Reader reader(bytes);
  if (absl::Status status = Decode(reader, version, message); !status.ok()) return status;
  if (!reader.empty()) reader.Fail("trailing bytes after the end of the message");
  return reader.status();
}

// Each encoder below has two forms, and both are for messages without spliced records. TryEncode...() returns
// kInvalidArgument if a value is too long for its field. Encode...() aborts the process in that case, so use
// it only for values that are known to fit, such as constants and values that were decoded from the same
// format.

// Encodes the message without a prefix.
template <typename M>
absl::StatusOr<std::string> TryEncodeToBytes(const M& message, int16_t version) {
  Writer writer(EncodedSize(message, version));
  Encode(message, version, writer);
  return TakeBytes(writer.Finish());
}
template <typename M>
std::string EncodeToBytes(const M& message, int16_t version) {
  return BytesOrDie(TryEncodeToBytes(message, version));
}

// Encodes the version as an int16, followed by the message. This is the format of values in the logs of
// coordinators, of transaction markers and of the consumer protocol.
template <typename M>
absl::StatusOr<std::string> TryEncodeVersionPrefixed(const M& message, int16_t version) {
  Writer writer(sizeof(int16_t) + EncodedSize(message, version));
  writer.Int16(version);
  Encode(message, version, writer);
  return TakeBytes(writer.Finish());
}
template <typename M>
std::string EncodeVersionPrefixed(const M& message, int16_t version) {
  return BytesOrDie(TryEncodeVersionPrefixed(message, version));
}

// Decodes an int16 version, followed by the message. Stores the version in `version` unless that is null.
// Returns kUnimplemented if the version is unknown.
template <typename M>
absl::Status DecodeVersionPrefixed(std::string_view bytes, M* message, int16_t* version = nullptr) {
  Reader reader(bytes);
  const int16_t found = reader.Int16();
  if (!reader.ok()) return reader.status();
  if (version != nullptr) *version = found;
  return DecodeFromBytes(bytes.substr(sizeof(int16_t)), found, message);
}

// Encodes the record type as an int16, followed by the key. This is the format of keys in the logs of
// coordinators. A key has only one version. Returns kInvalidArgument if a value is too long for its field.
template <typename Key>
absl::StatusOr<std::string> TryEncodeCoordinatorKey(const Key& key) {
  Writer writer;
  writer.Int16(Key::kCoordinatorRecordType);
  Encode(key, Key::kVersions.min, writer);
  return TakeBytes(writer.Finish());
}

// Returns the record type in a coordinator record's key, which can be compared with
// Key::kCoordinatorRecordType. Returns -1 if `key` is too short.
inline int16_t CoordinatorRecordType(std::string_view key) {
  Reader reader(key);
  const int16_t type = reader.Int16();
  return reader.ok() ? type : int16_t{-1};
}

// Decodes a coordinator record's key. Returns kInvalidArgument if it is malformed or has another record type.
template <typename Key>
absl::Status DecodeCoordinatorKey(std::string_view bytes, Key* key) {
  if (CoordinatorRecordType(bytes) != Key::kCoordinatorRecordType) {
    return absl::InvalidArgumentError("the key does not have the expected record type");
  }
  return DecodeFromBytes(bytes.substr(sizeof(int16_t)), Key::kVersions.min, key);
}

}  // namespace dohle::kafka
