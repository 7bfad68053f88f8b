// Parses arbitrary bytes as a schema, and decodes further bytes with it. The input is a letter for the type, the
// schema, the byte 0xff and the payload. Every result must be one line of valid JSON.
#include <nlohmann/json.hpp>

#include "cli/decode/record_decoder.h"
#include "cli/decode/schema.h"
#include "lib/base/check.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dohle::decode;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const size_t end = input.find('\xff', 1);
  if (end == input.npos) return 0;
  const std::string_view payload = input.substr(end + 1);
  (void)EncodedFieldOf({.value = payload, .headers = {1, input}}, RecordPart::kValue);
  const char* type = input[0] == 'A' ? "AVRO" : input[0] == 'P' ? "PROTOBUF" : "JSON";
  const auto schema = Schema::Parse({type, {std::string(input.substr(1, end - 1))}});
  if (!schema.ok()) return 0;
  if (const auto json = (*schema)->Decode({payload}); json.ok())
    DOHLE_CHECK(nlohmann::json::accept(*json) && json->find('\n') == json->npos);
  return 0;
}
