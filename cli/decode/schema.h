// A Schema converts the payloads of records to JSON. Schemas and payloads are untrusted input, so every step
// limits its time, memory and recursion. A schema is immutable. Only one thread at a time may parse schemas.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/decode/json_output.h"
#include "lib/base/status.h"

namespace dohle::decode {

// The limit for each name in a schema, including its namespace.
inline constexpr size_t kMaxSchemaNameBytes = 256;

struct SchemaSource {
  std::string type;  // AVRO, PROTOBUF or JSON.
  // The referenced schemas, each after those to which it refers, followed by the schema itself.
  std::vector<std::string> texts;
};

struct Payload {
  std::string_view bytes;  // The key or the value, without a schema id.
  // If a header has the schema id, these are the header's bytes after the id.
  std::optional<std::string_view> header_rest = std::nullopt;
};

class Schema {
 public:
  // Returns kInvalidArgument, with the reason as a clause, if the schema is invalid or exceeds a limit.
  // `source` must have at least one text.
  static StatusOr<std::unique_ptr<Schema>> Parse(const SchemaSource& source);

  virtual ~Schema() = default;

  // Returns one line of JSON, or kInvalidArgument with the reason as a clause.
  StatusOr<std::string> Decode(const Payload& payload) const;

 private:
  virtual void Write(const Payload& payload, JsonOutput& out) const = 0;
};

// Writes records as objects, bytes in Base64, and decimals of up to 128 bits as strings. Other logical types
// appear as their underlying types. A union appears as its value, inside an object with the name of its type if
// the union has several branches other than null.
StatusOr<std::unique_ptr<Schema>> ParseAvroSchema(const std::vector<std::string>& texts);

// Follows Protobuf's JSON mapping with the original field names. Nothing is dropped: a field that the schema
// lacks appears under its number, and a message of an unknown type appears in Base64.
StatusOr<std::unique_ptr<Schema>> ParseProtobufSchema(const std::vector<std::string>& texts);

}  // namespace dohle::decode
