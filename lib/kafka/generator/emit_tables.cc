// Generates the files that cover all messages: the table of APIs, the variant of metadata records, and the
// message registry. Each file is a template whose placeholders are filled with one entry for each message.
#include <algorithm>

#include "lib/kafka/generator/emit.h"

namespace dohle::kafka::generator {
namespace {

constexpr std::string_view kDeclarationsHeader =
    R"(// Declares every message, for headers that need only the names. Generated from lib/kafka/schema.
#pragma once

namespace dohle::kafka {
@STRUCTS@
}  // namespace dohle::kafka
)";

constexpr std::string_view kApiKeysHeader =
    R"(// Lists the APIs of the Kafka protocol. Generated from lib/kafka/schema/*_request.schema.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "lib/kafka/version_range.h"

namespace dohle::kafka {

enum class ApiKey : int16_t {
@ENUMERATORS@
};

// The bits of ApiInfo::listeners, which specify the kinds of listener that serve an API.
inline constexpr uint8_t kOnBroker = 1;
inline constexpr uint8_t kOnController = 2;

struct ApiInfo {
  ApiKey key;
  std::string_view name;  // For example, "Produce".
  VersionRange versions;
  int16_t first_flexible_version;  // INT16_MAX if no version is flexible.
  uint8_t listeners;
  bool latest_version_unstable;  // If true, versions.max must not be advertised.
};

// All APIs in ascending order of their keys, except for those that were removed.
inline constexpr std::array<ApiInfo, @COUNT@> kApis = {{
@ROWS@
}};

// Returns the API with the given key, or null if the key is unknown.
const ApiInfo* FindApi(int16_t key);
// Returns the name of the API, such as "Produce", or "Unknown" if no API has ever had this key.
std::string_view ApiName(ApiKey key);
// These functions return the header version for a request or response of `api_version` (KIP-482).
// For an unknown API or version, they return the header version that the newest versions use.
int16_t RequestHeaderVersion(ApiKey key, int16_t api_version);
int16_t ResponseHeaderVersion(ApiKey key, int16_t api_version);

}  // namespace dohle::kafka
)";

constexpr std::string_view kApiKeysSource = R"(// Generated from lib/kafka/schema/*_request.schema.
#include "lib/kafka/messages/api_keys.h"

#include <algorithm>

namespace dohle::kafka {

const ApiInfo* FindApi(int16_t key) {
  const auto* found = std::lower_bound(kApis.begin(), kApis.end(), key,
      [](const ApiInfo& api, int16_t wanted) { return static_cast<int16_t>(api.key) < wanted; });
  return found != kApis.end() && static_cast<int16_t>(found->key) == key ? found : nullptr;
}

std::string_view ApiName(ApiKey key) {
  switch (key) {
@CASES@
  }
  return "Unknown";
}

static bool IsFlexible(ApiKey key, int16_t api_version) {
  const ApiInfo* api = FindApi(static_cast<int16_t>(key));
  return api == nullptr || api_version >= api->first_flexible_version;
}

int16_t RequestHeaderVersion(ApiKey key, int16_t api_version) { return IsFlexible(key, api_version) ? 2 : 1; }

int16_t ResponseHeaderVersion(ApiKey key, int16_t api_version) {
  // A client must be able to read the response even if it used an unsupported version (KIP-511).
  if (key == ApiKey::kApiVersions) return 0;
  return IsFlexible(key, api_version) ? 1 : 0;
}

}  // namespace dohle::kafka
)";

constexpr std::string_view kMetadataRecordHeader =
    R"(// Defines a variant of all record types of the metadata log (KIP-631). Generated from lib/kafka/schema.
//
// A stored record starts with three unsigned varints: the frame version (1), the record type and
// the record version. The message follows them.
#pragma once

#include <array>
#include <variant>

#include "absl/status/statusor.h"
@INCLUDES@

namespace dohle::kafka {

using AnyMetadataRecord = std::variant<
@ALTERNATIVES@>;

// The copy, move and destruction functions of this large variant are defined in the source file.
// Instantiating them in every file that uses them would add seconds to its compile time.
struct MetadataRecord : AnyMetadataRecord {
  MetadataRecord();
  MetadataRecord(const MetadataRecord& other);
  MetadataRecord(MetadataRecord&& other) noexcept;
  MetadataRecord& operator=(const MetadataRecord& other);
  MetadataRecord& operator=(MetadataRecord&& other) noexcept;
  ~MetadataRecord();
@CONSTRUCTORS@
};

struct MetadataRecordInfo {
  int16_t type;
  std::string_view name;  // For example, "TopicRecord".
  VersionRange versions;
};

// All record types in ascending order, which is the order of the variant. Index it with record.index().
inline constexpr std::array<MetadataRecordInfo, @COUNT@> kMetadataRecords = {{
@ROWS@
}};

// The result refers to `value`. Fails with kUnimplemented for an unknown type or version,
// and with kInvalidArgument for malformed data.
absl::StatusOr<MetadataRecord> DecodeMetadataRecord(std::string_view value);
// `version` must be a version of the record's type. Returns kInvalidArgument if a value is too long.
absl::StatusOr<std::string> TryEncodeMetadataRecord(const MetadataRecord& record, int16_t version);
// Aborts the process if a value is too long. Use it only for values that are known to fit.
std::string EncodeMetadataRecord(const MetadataRecord& record, int16_t version);
size_t EncodedSize(const MetadataRecord& record, int16_t version);
std::string ToString(const MetadataRecord& record);
inline const MetadataRecordInfo& InfoOf(const MetadataRecord& record) { return kMetadataRecords[record.index()]; }

}  // namespace dohle::kafka
)";

constexpr std::string_view kMetadataRecordSource = R"(// Generated from lib/kafka/schema.
#include "lib/kafka/messages/metadata_record.h"

#include "lib/kafka/metadata_frame.h"

namespace dohle::kafka {

MetadataRecord::MetadataRecord() = default;
MetadataRecord::MetadataRecord(const MetadataRecord& other) = default;
MetadataRecord::MetadataRecord(MetadataRecord&& other) noexcept = default;
MetadataRecord& MetadataRecord::operator=(const MetadataRecord& other) = default;
MetadataRecord& MetadataRecord::operator=(MetadataRecord&& other) noexcept = default;
MetadataRecord::~MetadataRecord() = default;
@CONSTRUCTORS@

absl::StatusOr<MetadataRecord> DecodeMetadataRecord(std::string_view value) {
  Reader reader(value);
  const MetadataFrame frame = ReadMetadataFrame(reader);
  if (!reader.ok()) return reader.status();
  switch (frame.type) {
@CASES@
    default:
      return UnknownMetadataRecord(frame);
  }
}

std::string EncodeMetadataRecord(const MetadataRecord& record, int16_t version) {
  return BytesOrDie(TryEncodeMetadataRecord(record, version));
}

absl::StatusOr<std::string> TryEncodeMetadataRecord(const MetadataRecord& record, int16_t version) {
  return std::visit([version](const auto& message) { return EncodeFramed(message, version); }, record);
}

size_t EncodedSize(const MetadataRecord& record, int16_t version) {
  return std::visit([version](const auto& message) { return FramedSize(message, version); }, record);
}

}  // namespace dohle::kafka
)";

constexpr std::string_view kRegistrySource = R"(// Generated from lib/kafka/schema.
#include "lib/kafka/message_registry.h"

@INCLUDES@

namespace dohle::kafka {

std::span<const MessageInfo> AllMessages() {
  static constexpr MessageInfo kMessages[] = {
@ROWS@
  };
  return kMessages;
}

}  // namespace dohle::kafka
)";

// Returns the messages of one kind, sorted by key.
Messages OfKind(Messages messages, const std::string& kind) {
  std::erase_if(messages, [&](const Message& message) { return message.kind != kind; });
  std::sort(messages.begin(), messages.end(),
            [](const Message& a, const Message& b) { return a.key < b.key; });
  return messages;
}

std::string Listeners(const Message& message) {
  std::string mask;
  for (const std::string& listener : message.listeners) {
    mask += (mask.empty() ? "" : " | ") + std::string(listener == "broker" ? "kOnBroker" : "kOnController");
  }
  return mask.empty() ? "0" : mask;
}

// Fills `entry` with the properties of each message, and joins the results with `separator`.
std::string ForEach(const Messages& messages, std::string_view entry, const std::string& separator = "\n") {
  std::string text;
  for (const Message& message : messages) {
    const Range versions = message.versions;
    if (!text.empty()) text += separator;
    text +=
        Fill(entry,
             {
                 {"NAME", message.name},
                 {"API", message.kind == "request" ? ApiName(message) : ""},
                 {"KIND", message.kind},
                 {"KEY", std::to_string(message.key.value_or(-1))},
                 {"INCLUDE", Include(message)},
                 {"VERSIONS", "{" + std::to_string(versions.min) + ", " + std::to_string(versions.max) + "}"},
                 {"FLEXIBLE", message.flexible.empty() ? "INT16_MAX" : std::to_string(message.flexible.min)},
                 {"LISTENERS", Listeners(message)},
                 {"UNSTABLE", message.latest_unstable ? "true" : "false"},
                 {"REMOVAL", versions.empty() ? "  // This API was removed in Apache Kafka 4.0." : ""},
             });
  }
  return text;
}

}  // namespace

std::string DeclarationsHeader(const Messages& messages) {
  return Fill(kDeclarationsHeader, {{"STRUCTS", ForEach(WithoutRemoved(messages), "struct @NAME@;")}});
}

std::string ApiKeysHeader(const Messages& messages) {
  constexpr std::string_view kRow =
      R"(    {ApiKey::k@API@, "@API@", @VERSIONS@, @FLEXIBLE@, @LISTENERS@, @UNSTABLE@},)";
  const Messages requests = OfKind(messages, "request");
  const Messages current = WithoutRemoved(requests);
  return Fill(kApiKeysHeader, {{"ENUMERATORS", ForEach(requests, "  k@API@ = @KEY@,@REMOVAL@")},
                               {"COUNT", std::to_string(current.size())},
                               {"ROWS", ForEach(current, kRow)}});
}

std::string ApiKeysSource(const Messages& messages) {
  constexpr std::string_view kCase = "    case ApiKey::k@API@:\n      return \"@API@\";";
  return Fill(kApiKeysSource, {{"CASES", ForEach(OfKind(messages, "request"), kCase)}});
}

std::string MetadataRecordHeader(const Messages& messages) {
  constexpr std::string_view kConstructor =
      "  MetadataRecord(@NAME@ record);  // NOLINT(google-explicit-constructor)";
  const Messages records = OfKind(messages, "metadata_record");
  return Fill(kMetadataRecordHeader, {{"INCLUDES", ForEach(records, "@INCLUDE@")},
                                      {"ALTERNATIVES", ForEach(records, "    @NAME@", ",\n")},
                                      {"CONSTRUCTORS", ForEach(records, kConstructor)},
                                      {"COUNT", std::to_string(records.size())},
                                      {"ROWS", ForEach(records, R"(    {@KEY@, "@NAME@", @VERSIONS@},)")}});
}

std::string MetadataRecordSource(const Messages& messages) {
  constexpr std::string_view kConstructor =
      "MetadataRecord::MetadataRecord(@NAME@ record) : AnyMetadataRecord(std::move(record)) {}";
  constexpr std::string_view kCase =
      "    case @KEY@:\n      return DecodeFramed<MetadataRecord, @NAME@>(reader, frame);";
  const Messages records = OfKind(messages, "metadata_record");
  return Fill(kMetadataRecordSource,
              {{"CONSTRUCTORS", ForEach(records, kConstructor)}, {"CASES", ForEach(records, kCase)}});
}

std::string RegistrySource(const Messages& messages) {
  const Messages current = WithoutRemoved(messages);
  return Fill(kRegistrySource, {{"INCLUDES", ForEach(current, "@INCLUDE@")},
                                {"ROWS", ForEach(current, R"(      InfoFor<@NAME@>(@KEY@, "@KIND@"),)")}});
}

}  // namespace dohle::kafka::generator
