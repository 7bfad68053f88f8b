#include "cli/decode/schema.h"

#include <utility>

#include "lib/base/check.h"

namespace dohle::decode {
namespace {

// The payload is already JSON. It is shown even if it violates the schema, which therefore is not needed.
class JsonSchema : public Schema {
  void Write(const Payload& payload, JsonOutput& out) const override { out.Document(payload.bytes); }
};

}  // namespace

StatusOr<std::unique_ptr<Schema>> Schema::Parse(const SchemaSource& source) {
  DOHLE_CHECK(!source.texts.empty());
  if (source.type == "AVRO") return ParseAvroSchema(source.texts);
  if (source.type == "PROTOBUF") return ParseProtobufSchema(source.texts);
  if (source.type == "JSON") return std::make_unique<JsonSchema>();
  return absl::InvalidArgumentError("its type is not AVRO, PROTOBUF or JSON");
}

StatusOr<std::string> Schema::Decode(const Payload& payload) const {
  JsonOutput out(payload.bytes.size());
  Write(payload, out);
  return std::move(out).Finish();
}

}  // namespace dohle::decode
