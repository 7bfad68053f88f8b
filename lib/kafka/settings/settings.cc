#include "lib/kafka/settings/settings.h"

#include <algorithm>
#include <concepts>

#include "lib/base/java_text.h"
#include "lib/kafka/settings/config_def.h"

namespace dohle::kafka {
namespace {

// The text has been validated for the type of the field.
void AssignField(std::string_view text, bool* field) { *field = text == "true"; }
void AssignField(std::string_view text, double* field) { *field = ParseJavaDouble(text).value(); }
void AssignField(std::string_view text, std::string* field) { *field = text; }
void AssignField(std::string_view text, std::vector<std::string>* field) { *field = SplitList(text); }
template <std::signed_integral Int>
void AssignField(std::string_view text, Int* field) {
  *field = static_cast<Int>(ParseJavaLong(text).value());
}

bool NamesField(std::string_view key, std::string_view field) {
  return std::ranges::equal(key, field, [](char k, char f) { return k == (f == '_' ? '.' : f); });
}

CompressionPolicy ToCompressionPolicy(std::string_view type) {
  if (type == "uncompressed") return CompressionPolicy::kNone;
  if (type == "gzip") return CompressionPolicy::kGzip;
  if (type == "snappy") return CompressionPolicy::kSnappy;
  if (type == "lz4") return CompressionPolicy::kLz4;
  if (type == "zstd") return CompressionPolicy::kZstd;
  return CompressionPolicy::kProducer;
}

}  // namespace

TopicSettings::TopicSettings() {
  for (const ConfigKey& key : KeysOf(ConfigResource::kTopic)) {
    if (key.default_value != nullptr) Set(key.name, key.default_value);
  }
}

BrokerSettings::BrokerSettings() {
  for (const ConfigKey& key : KeysOf(ConfigResource::kBroker)) {
    if (key.default_value != nullptr) Set(key.name, key.default_value);
  }
}

BrokerSettings::BrokerSettings(const BrokerSettings&) = default;
BrokerSettings& BrokerSettings::operator=(const BrokerSettings&) = default;
BrokerSettings::~BrokerSettings() = default;

#define DOHLE_SETTING(field, ...) \
  if (name.size() == sizeof(#field) - 1 && NamesField(name, #field)) return AssignField(value, &field);
#define DOHLE_KEY(...)

void TopicSettings::Set(std::string_view name, std::string_view value) {
#include "lib/kafka/settings/keys_topic.inc"
  if (name == "cleanup.policy") {
    cleanup_delete = ListContains(value, "delete");
    cleanup_compact = ListContains(value, "compact");
  } else if (name == "compression.type") {
    compression = ToCompressionPolicy(value);
  } else if (name == "message.timestamp.type") {
    timestamp_type = value == "LogAppendTime" ? TimestampType::kLogAppendTime : TimestampType::kCreateTime;
  }
}

void BrokerSettings::Set(std::string_view name, std::string_view value) {
#include "lib/kafka/settings/keys_broker.inc"
#include "lib/kafka/settings/keys_dohle.inc"
}

#undef DOHLE_SETTING
#undef DOHLE_KEY

const BrokerSettings& DefaultBrokerSettings() {
  static const BrokerSettings defaults;
  return defaults;
}

}  // namespace dohle::kafka
