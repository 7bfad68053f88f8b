// Generates the files that cover all messages: the table of APIs, the variant of metadata records, and the
// message registry.
#include <algorithm>

#include "lib/kafka/generator/emit.h"

namespace dohle::kafka::generator {
namespace {

Messages OfKind(const Messages& messages, const std::string& kind) {
  Messages of_kind;
  for (const Message& message : messages) {
    if (message.kind == kind) of_kind.push_back(message);
  }
  std::sort(of_kind.begin(), of_kind.end(), [](const Message& a, const Message& b) { return a.key < b.key; });
  return of_kind;
}

std::string Versions(Range range) {
  return "{" + std::to_string(range.min) + ", " + std::to_string(range.max) + "}";
}

std::string Listeners(const Message& message) {
  std::string mask;
  for (const std::string& listener : message.listeners) {
    mask += (mask.empty() ? "" : " | ") + std::string(listener == "broker" ? "kOnBroker" : "kOnController");
  }
  return mask.empty() ? "0" : mask;
}

}  // namespace

std::string ApiKeysHeader(const Messages& messages) {
  const Messages requests = OfKind(messages, "request");
  Lines out;
  out.Add("// Lists the APIs of the Kafka protocol. Generated from lib/kafka/schema/*_request.schema.");
  out.Add("#pragma once");
  out.Add("");
  out.Add("#include <array>");
  out.Add("#include <cstdint>");
  out.Add("#include <string_view>");
  out.Add("");
  out.Add("#include \"lib/kafka/version_range.h\"");
  out.Add("");
  out.Add("namespace dohle::kafka {");
  out.Add("");
  out.Add("enum class ApiKey : int16_t {");
  for (const Message& request : requests) {
    out.Add("k" + ApiName(request) + " = " + std::to_string(*request.key) + "," +
            (request.versions.empty() ? "  // This API was removed in Apache Kafka 4.0." : ""));
  }
  out.Add("};");
  out.Add("");
  out.Add("// The bits of ApiInfo::listeners, which specify the kinds of listener that serve an API.");
  out.Add("inline constexpr uint8_t kOnBroker = 1;");
  out.Add("inline constexpr uint8_t kOnController = 2;");
  out.Add("");
  out.Add("struct ApiInfo {");
  out.Add("ApiKey key;");
  out.Add("std::string_view name;  // For example, \"Produce\".");
  out.Add("VersionRange versions;");
  out.Add("int16_t first_flexible_version;  // INT16_MAX if no version is flexible.");
  out.Add("uint8_t listeners;");
  out.Add("bool latest_version_unstable;  // If true, versions.max must not be advertised.");
  out.Add("};");
  out.Add("");
  size_t count = 0;
  for (const Message& request : requests) count += request.versions.empty() ? 0 : 1;
  out.Add("// All APIs in ascending order of their keys, except for those that were removed.");
  out.Add("inline constexpr std::array<ApiInfo, " + std::to_string(count) + "> kApis = {{");
  for (const Message& request : requests) {
    if (request.versions.empty()) continue;
    out.Add("  {ApiKey::k" + ApiName(request) + ", \"" + ApiName(request) + "\", " +
            Versions(request.versions) + ", " +
            (request.flexible.empty() ? "INT16_MAX" : std::to_string(request.flexible.min)) + ", " +
            Listeners(request) + ", " + (request.latest_unstable ? "true" : "false") + "},");
  }
  out.Add("}};");
  out.Add("");
  out.Add("// Returns the API with the given key, or null if the key is unknown.");
  out.Add("const ApiInfo* FindApi(int16_t key);");
  out.Add(
      "// Returns the name of the API, such as \"Produce\", or \"Unknown\" if no API has ever had this key.");
  out.Add("std::string_view ApiName(ApiKey key);");
  out.Add(
      "// These functions return the header version for a request or response of `api_version` (KIP-482).");
  out.Add("// For an unknown API or version, they return the header version that the newest versions use.");
  out.Add("int16_t RequestHeaderVersion(ApiKey key, int16_t api_version);");
  out.Add("int16_t ResponseHeaderVersion(ApiKey key, int16_t api_version);");
  out.Add("");
  out.Add("}  // namespace dohle::kafka");
  return out.Take();
}

std::string ApiKeysSource(const Messages& messages) {
  Lines out;
  out.Add("// Generated from lib/kafka/schema/*_request.schema.");
  out.Add("#include \"lib/kafka/messages/api_keys.h\"");
  out.Add("");
  out.Add("#include <algorithm>");
  out.Add("");
  out.Add("namespace dohle::kafka {");
  out.Add("");
  out.Add("const ApiInfo* FindApi(int16_t key) {");
  out.Add("const auto* found = std::lower_bound(kApis.begin(), kApis.end(), key,");
  out.Add("    [](const ApiInfo& api, int16_t wanted) { return static_cast<int16_t>(api.key) < wanted; });");
  out.Add("return found != kApis.end() && static_cast<int16_t>(found->key) == key ? found : nullptr;");
  out.Add("}");
  out.Add("");
  out.Add("std::string_view ApiName(ApiKey key) {");
  out.Add("switch (key) {");
  for (const Message& request : OfKind(messages, "request")) {
    out.Add("case ApiKey::k" + ApiName(request) + ":");
    out.Add("  return \"" + ApiName(request) + "\";");
  }
  out.Add("}");
  out.Add("return \"Unknown\";");
  out.Add("}");
  out.Add("");
  out.Add("static bool IsFlexible(ApiKey key, int16_t api_version) {");
  out.Add("const ApiInfo* api = FindApi(static_cast<int16_t>(key));");
  out.Add("return api == nullptr || api_version >= api->first_flexible_version;");
  out.Add("}");
  out.Add("");
  out.Add(
      "int16_t RequestHeaderVersion(ApiKey key, int16_t api_version) { return IsFlexible(key, api_version) ? "
      "2 : 1; }");
  out.Add("");
  out.Add("int16_t ResponseHeaderVersion(ApiKey key, int16_t api_version) {");
  out.Add("// A client must be able to read the response even if it used an unsupported version (KIP-511).");
  out.Add("if (key == ApiKey::kApiVersions) return 0;");
  out.Add("return IsFlexible(key, api_version) ? 1 : 0;");
  out.Add("}");
  out.Add("");
  out.Add("}  // namespace dohle::kafka");
  return out.Take();
}

std::string MetadataRecordHeader(const Messages& messages) {
  const Messages records = OfKind(messages, "metadata_record");
  Lines out;
  out.Add(
      "// Defines a variant of all record types of the metadata log (KIP-631). Generated from "
      "lib/kafka/schema.");
  out.Add("//");
  out.Add(
      "// A stored record starts with three unsigned varints: the frame version (1), the record type and");
  out.Add("// the record version. The message follows them.");
  out.Add("#pragma once");
  out.Add("");
  out.Add("#include <array>");
  out.Add("#include <variant>");
  out.Add("");
  out.Add("#include \"absl/status/statusor.h\"");
  for (const Message& record : records) out.Add(Include(record));
  out.Add("");
  out.Add("namespace dohle::kafka {");
  out.Add("");
  out.Add("using AnyMetadataRecord = std::variant<");
  for (const Message& record : records) {
    out.Add("    " + record.name + (&record == &records.back() ? ">;" : ","));
  }
  out.Add("");
  out.Add(
      "// The copy, move and destruction functions of this large variant are defined in the source file.");
  out.Add("// Instantiating them in every file that uses them would add seconds to its compile time.");
  out.Add("struct MetadataRecord : AnyMetadataRecord {");
  out.Add("MetadataRecord();");
  out.Add("MetadataRecord(const MetadataRecord& other);");
  out.Add("MetadataRecord(MetadataRecord&& other) noexcept;");
  out.Add("MetadataRecord& operator=(const MetadataRecord& other);");
  out.Add("MetadataRecord& operator=(MetadataRecord&& other) noexcept;");
  out.Add("~MetadataRecord();");
  for (const Message& record : records) {
    out.Add("MetadataRecord(" + record.name + " record);  // NOLINT(google-explicit-constructor)");
  }
  out.Add("};");
  out.Add("");
  out.Add("struct MetadataRecordInfo {");
  out.Add("int16_t type;");
  out.Add("std::string_view name;  // For example, \"TopicRecord\".");
  out.Add("VersionRange versions;");
  out.Add("};");
  out.Add("");
  out.Add(
      "// All record types in ascending order, which is the order of the variant. Index it with "
      "record.index().");
  out.Add("inline constexpr std::array<MetadataRecordInfo, " + std::to_string(records.size()) +
          "> kMetadataRecords = {{");
  for (const Message& record : records) {
    out.Add("  {" + std::to_string(*record.key) + ", \"" + record.name + "\", " + Versions(record.versions) +
            "},");
  }
  out.Add("}};");
  out.Add("");
  out.Add("// The result refers to `value`. Fails with kUnimplemented for an unknown type or version,");
  out.Add("// and with kInvalidArgument for malformed data.");
  out.Add("absl::StatusOr<MetadataRecord> DecodeMetadataRecord(std::string_view value);");
  out.Add(
      "// `version` must be a version of the record's type. Returns kInvalidArgument if a value is too "
      "long.");
  out.Add(
      "absl::StatusOr<std::string> TryEncodeMetadataRecord(const MetadataRecord& record, int16_t version);");
  out.Add("// Aborts the process if a value is too long. Use it only for values that are known to fit.");
  out.Add("std::string EncodeMetadataRecord(const MetadataRecord& record, int16_t version);");
  out.Add("size_t EncodedSize(const MetadataRecord& record, int16_t version);");
  out.Add("std::string ToString(const MetadataRecord& record);");
  out.Add(
      "inline const MetadataRecordInfo& InfoOf(const MetadataRecord& record) { return "
      "kMetadataRecords[record.index()]; }");
  out.Add("");
  out.Add("}  // namespace dohle::kafka");
  return out.Take();
}

std::string MetadataRecordSource(const Messages& messages) {
  Lines out;
  out.Add("// Generated from lib/kafka/schema.");
  out.Add("#include \"lib/kafka/messages/metadata_record.h\"");
  out.Add("");
  out.Add("#include \"lib/kafka/metadata_frame.h\"");
  out.Add("");
  out.Add("namespace dohle::kafka {");
  out.Add("");
  out.Add("MetadataRecord::MetadataRecord() = default;");
  out.Add("MetadataRecord::MetadataRecord(const MetadataRecord& other) = default;");
  out.Add("MetadataRecord::MetadataRecord(MetadataRecord&& other) noexcept = default;");
  out.Add("MetadataRecord& MetadataRecord::operator=(const MetadataRecord& other) = default;");
  out.Add("MetadataRecord& MetadataRecord::operator=(MetadataRecord&& other) noexcept = default;");
  out.Add("MetadataRecord::~MetadataRecord() = default;");
  for (const Message& record : OfKind(messages, "metadata_record")) {
    out.Add("MetadataRecord::MetadataRecord(" + record.name +
            " record) : AnyMetadataRecord(std::move(record)) {}");
  }
  out.Add("");
  out.Add("absl::StatusOr<MetadataRecord> DecodeMetadataRecord(std::string_view value) {");
  out.Add("Reader reader(value);");
  out.Add("const MetadataFrame frame = ReadMetadataFrame(reader);");
  out.Add("if (!reader.ok()) return reader.status();");
  out.Add("switch (frame.type) {");
  for (const Message& record : OfKind(messages, "metadata_record")) {
    out.Add("case " + std::to_string(*record.key) + ":");
    out.Add("  return DecodeFramed<MetadataRecord, " + record.name + ">(reader, frame);");
  }
  out.Add("default:");
  out.Add("  return UnknownMetadataRecord(frame);");
  out.Add("}");
  out.Add("}");
  out.Add("");
  out.Add("std::string EncodeMetadataRecord(const MetadataRecord& record, int16_t version) {");
  out.Add("return BytesOrDie(TryEncodeMetadataRecord(record, version));");
  out.Add("}");
  out.Add("");
  out.Add(
      "absl::StatusOr<std::string> TryEncodeMetadataRecord(const MetadataRecord& record, int16_t version) {");
  out.Add(
      "return std::visit([version](const auto& message) { return EncodeFramed(message, version); }, "
      "record);");
  out.Add("}");
  out.Add("");
  out.Add("size_t EncodedSize(const MetadataRecord& record, int16_t version) {");
  out.Add(
      "return std::visit([version](const auto& message) { return FramedSize(message, version); }, record);");
  out.Add("}");
  out.Add("");
  out.Add("}  // namespace dohle::kafka");
  return out.Take();
}

std::string RegistrySource(const Messages& messages) {
  Lines out;
  out.Add("// Generated from lib/kafka/schema.");
  out.Add("#include \"lib/kafka/message_registry.h\"");
  out.Add("");
  for (const Message& message : messages) {
    if (!message.versions.empty()) out.Add(Include(message));
  }
  out.Add("");
  out.Add("namespace dohle::kafka {");
  out.Add("");
  out.Add("std::span<const MessageInfo> AllMessages() {");
  out.Add("static constexpr MessageInfo kMessages[] = {");
  for (const Message& message : messages) {
    if (!message.versions.empty()) {
      out.Add("  InfoFor<" + message.name + ">(" + std::to_string(message.key.value_or(-1)) + ", \"" +
              message.kind + "\"),");
    }
  }
  out.Add("};");
  out.Add("return kMessages;");
  out.Add("}");
  out.Add("");
  out.Add("}  // namespace dohle::kafka");
  return out.Take();
}

}  // namespace dohle::kafka::generator
