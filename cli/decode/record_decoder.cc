#include "cli/decode/record_decoder.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "lib/base/check.h"
#include "lib/base/java_text.h"
#include "lib/kafka/reader.h"

namespace dohle::decode {
namespace {

constexpr size_t kMaxEncodedBytes = 4 << 20;
constexpr size_t kMaxIdHeaderBytes = 256;
constexpr int32_t kMaxSearchedHeaders =
    10'000;  // Decoding a header takes memory even if the header is empty.
constexpr size_t kMaxCachedSourceBytes = 8 << 20;
constexpr size_t kBytesPerCachedSchema = 2 << 10;  // Even the smallest schema takes some memory.
constexpr size_t kMaxMissingSchemas = 100;
constexpr size_t kMaxReasonBytes = 400;
constexpr absl::Duration kMissingSchemaPause = absl::Seconds(10);
// After an outage, the pause is this multiple of the wasted time, so timeouts delay the records only a little.
constexpr int kOutagePauseFactor = 10;
constexpr absl::Duration kMinOutagePause = absl::Seconds(1);

// Returns the number or the GUID at the start of `in`, or an empty string if there is none.
std::string ReadSchemaId(kafka::Reader& in) {
  const int8_t version = in.Int8();
  std::string id;
  if (version == 0) id = std::to_string(in.Int32());
  if (version == 1) {
    for (const size_t size : {4, 2, 2, 2, 6}) {
      const std::string_view group = in.Raw(size);
      id += (id.empty() ? "" : "-") + absl::BytesToHexString({group.data(), group.size()});
    }
  }
  return in.ok() ? id : "";
}

std::optional<std::string_view> LastHeader(const kafka::Record& record, std::string_view key) {
  std::optional<std::string_view> value;
  if (record.headers.count > kMaxSearchedHeaders) return value;
  for (const kafka::RecordHeader& header : record.headers.Decode()) {
    if (header.key == key) value = header.value;
  }
  return value;
}

std::string Shortened(std::string_view reason) {
  if (reason.ends_with('.')) reason.remove_suffix(1);
  return std::string(reason.substr(0, kMaxReasonBytes));
}

}  // namespace

std::optional<EncodedField> EncodedFieldOf(const kafka::Record& record, RecordPart part) {
  const bool is_key = part == RecordPart::kKey;
  const std::optional<std::string_view> bytes = is_key ? record.key : record.value;
  if (!bytes) return std::nullopt;
  const std::optional<std::string_view> header =
      LastHeader(record, is_key ? "__key_schema_id" : "__value_schema_id");
  kafka::Reader in(header ? header->substr(0, kMaxIdHeaderBytes) : *bytes);
  std::string id = ReadSchemaId(in);
  if (id.empty()) {
    if (header) return EncodedField{"the header with its schema id is malformed"};
    if (!bytes->starts_with('\0') && IsUtf8(*bytes)) return std::nullopt;
    return EncodedField{"it has no schema id"};
  }
  if (bytes->size() > kMaxEncodedBytes)
    return EncodedField{fmt::format("it is larger than {} MiB", kMaxEncodedBytes >> 20)};
  std::string rest(in.Raw(in.remaining()));
  if (header) return EncodedField{"", std::move(id), std::string(*bytes), std::move(rest)};
  return EncodedField{"", std::move(id), std::move(rest)};
}

RecordDecoder::RecordDecoder(std::unique_ptr<RegistryClient> registry, const env::Clock& clock)
    : registry_(std::move(registry)), clock_(clock), outage_{"its schema has not been fetched", clock.Now()} {
  DOHLE_CHECK(registry_ != nullptr);
}

bool RecordDecoder::NeedsSchema(const EncodedField& field) const {
  if (!field.error.empty() || schemas_.contains(field.id)) return false;
  const auto missing = missing_.find(field.id);
  const env::MonotonicTime now = clock_.Now();
  return now >= outage_.retry_at && (missing == missing_.end() || now >= missing->second.retry_at);
}

env::Task<void> RecordDecoder::FetchSchema(const EncodedField* field) {
  const std::string& id = field->id;
  DOHLE_CHECK(!id.empty());
  const env::MonotonicTime began = clock_.Now();
  const bool is_guid = id.find('-', 1) != id.npos;
  auto fetch = registry_->Fetch(fmt::format("/schemas/{}/{}", is_guid ? "guids" : "ids", id));
  const StatusOr<SchemaSource> source = co_await std::move(fetch);
  const env::MonotonicTime now = clock_.Now();
  missing_.erase(id);
  if (source.ok()) {
    if (source_bytes_ > kMaxCachedSourceBytes) {
      schemas_.clear();
      source_bytes_ = 0;
    }
    source_bytes_ += kBytesPerCachedSchema;
    for (const std::string& text : source->texts) source_bytes_ += text.size();
    schemas_.emplace(id, Schema::Parse(*source));
  } else if (absl::IsUnavailable(source.status())) {
    outage_ = {Shortened(Message(source.status())),
               now + std::max(kMinOutagePause, (now - began) * kOutagePauseFactor)};
  } else if (missing_.size() < kMaxMissingSchemas) {
    missing_[id] = {Shortened(Message(source.status())), now + kMissingSchemaPause};
  } else {
    // Other binary data can look like a new id in every record.
    missing_.clear();
    outage_ = {fmt::format("no schemas are fetched for a while, because the registry lacked {} others",
                           kMaxMissingSchemas),
               now + kMissingSchemaPause};
  }
}

DecodedField RecordDecoder::Decode(const EncodedField& field) const {
  if (!field.error.empty()) return {.error = field.error};
  const auto found = schemas_.find(field.id);
  if (found == schemas_.end()) {
    const auto missing = missing_.find(field.id);
    return {.error = missing == missing_.end() ? outage_.reason : missing->second.reason};
  }
  const StatusOr<std::unique_ptr<Schema>>& schema = found->second;
  if (!schema.ok())
    return {.error = fmt::format("cannot use schema {}: {}", field.id, Shortened(Message(schema.status())))};
  StatusOr<std::string> json = (*schema)->Decode({field.bytes, field.header_rest});
  if (json.ok()) return {.json = *std::move(json)};
  return {.error = fmt::format("decoding it with schema {} failed: {}", field.id,
                               Shortened(Message(json.status())))};
}

}  // namespace dohle::decode
