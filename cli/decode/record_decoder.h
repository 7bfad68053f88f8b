// RecordDecoder decodes the keys and the values that Confluent's serialisers write. Their schema id is either a
// prefix or the header __key_schema_id or __value_schema_id. It consists of the byte 0 and a number of four bytes,
// or of the byte 1 and a GUID.
//
//   if (const std::optional<EncodedField> field = EncodedFieldOf(record, RecordPart::kValue)) {
//     if (decoder.NeedsSchema(*field)) co_await decoder.FetchSchema(&*field);
//     const DecodedField decoded = decoder.Decode(*field);
//   }
//
// The decoder remembers schemas and failures, so the registry is not asked for each record. Calls may interleave
// on one executor. Another thread may call it only while that executor does not.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "cli/decode/registry_client.h"
#include "cli/decode/schema.h"
#include "lib/env/clock.h"
#include "lib/env/task.h"
#include "lib/kafka/record.h"

namespace dohle::decode {

enum class RecordPart { kKey, kValue };

// A copy of a key or a value, which has at most 4 MiB.
struct EncodedField {
  std::string
      error;       // If it is not empty, the field cannot be decoded for this reason, and the rest is empty.
  std::string id;  // The schema's number or GUID.
  std::string bytes;
  std::optional<std::string> header_rest;  // See Payload.
};

// Both members are empty for a field that needs no decoding.
struct DecodedField {
  std::string json;   // One line without control characters. It is empty if there is an error.
  std::string error;  // A short clause that explains the failure. It may quote untrusted text.
};

// Returns nothing if that part of the record is null, or if it is text without a schema id.
std::optional<EncodedField> EncodedFieldOf(const kafka::Record& record, RecordPart part);

class RecordDecoder {
 public:
  // `clock` must outlive this object.
  RecordDecoder(std::unique_ptr<RegistryClient> registry, const env::Clock& clock);

  // Returns whether FetchSchema() should precede Decode().
  bool NeedsSchema(const EncodedField& field) const;
  // Asks the registry, and remembers the schema or the failure. It must run on the first executor.
  env::Task<void> FetchSchema(const EncodedField* field);
  DecodedField Decode(const EncodedField& field) const;

 private:
  struct Failure {
    std::string reason;
    env::MonotonicTime retry_at;
  };

  const std::unique_ptr<RegistryClient> registry_;
  const env::Clock& clock_;
  // A registry never changes the schema of an id. The map is cleared when its sources take too many bytes.
  std::map<std::string, StatusOr<std::unique_ptr<Schema>>> schemas_;
  size_t source_bytes_ = 0;
  std::map<std::string, Failure> missing_;  // The ids for which the registry has returned no schema.
  Failure outage_;                          // While it lasts, no schema is fetched.
};

}  // namespace dohle::decode
