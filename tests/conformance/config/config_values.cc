// Reads the outcomes that ConfigValues.java prints, and reports each value that Dohle treats differently.
#include <fmt/format.h>

#include <cstdlib>
#include <iostream>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "broker/server/config/broker_config.h"

namespace dohle::server {
namespace {

constexpr std::string_view kRefused = "refused";

// Returns how Dohle differs from Apache Kafka for a single value, or an empty string.
std::string CompareValue(ConfigResource resource, const std::string& name, const std::string& value,
                         const std::optional<std::string>& expected) {
  const ConfigKey* key = FindKey(resource, name);
  if (key == nullptr) return "the key is unknown";
  const StatusOr<std::string> actual = ParseConfigValue(*key, value);
  // Only Java can check whether a class exists.
  if (!expected) return actual.ok() && key->type != ConfigType::kClass ? "accepted as " + *actual : "";
  if (!actual.ok()) return std::string(Message(actual.status()));
  // Java does not always print the shortest form of a double.
  const bool same = *actual == (key->type == ConfigType::kDouble
                                    ? kafka::JavaDouble(std::strtod(expected->c_str(), nullptr))
                                    : *expected);
  return same ? "" : "understood as " + *actual;
}

// Returns how Dohle differs for a whole server.properties, or an empty string. Dohle may accept more files
// than Apache Kafka, and it refuses the features that it lacks if ignoring them would be unsafe.
std::string CompareServer(ConfigMap properties, const std::optional<std::string>& expected) {
  if (!expected) return "";
  const StatusOr<LoadedConfig> loaded = LoadBrokerConfig(std::move(properties));
  if (!loaded.ok()) {
    const std::string message(Message(loaded.status()));
    // Tiered storage needs the URL of an object store instead of Apache Kafka's plugins.
    const bool lacks_store =
        message.starts_with("remote.log.storage.system.enable=true requires dohle.object.storage.url");
    return lacks_store || message.find("cannot be honoured") != std::string::npos ? "" : message;
  }
  const kafka::TopicSettings& topic = loaded->config.topic_defaults;
  const std::string actual =
      fmt::format("{} {} {} {} {} {} {} {} {}", topic.retention_ms, topic.retention_bytes,
                  topic.cleanup_delete, topic.cleanup_compact, topic.delete_retention_ms,
                  topic.min_compaction_lag_ms, topic.max_compaction_lag_ms, topic.segment_ms, topic.flush_ms);
  return actual == *expected ? "" : "understood as " + actual;
}

int CompareAll() {
  const std::map<std::string, ConfigResource> resources = {
      {"BROKER", ConfigResource::kBroker},
      {"TOPIC", ConfigResource::kTopic},
      {"GROUP", ConfigResource::kGroup},
      {"CLIENT_METRICS", ConfigResource::kClientMetrics}};
  ConfigMap base;
  std::set<std::string> keys;
  int values = 0;
  int valid_files = 0;
  int differences = 0;
  for (std::string line; std::getline(std::cin, line);) {
    const std::vector<std::string> fields = absl::StrSplit(line, '\t');
    const std::string& kind = fields.at(0);
    const std::string& key = fields.at(1);
    const std::string value = absl::HexStringToBytes(fields.at(2));
    std::optional<std::string> expected;
    if (fields.at(3) != kRefused) expected = absl::HexStringToBytes(fields.at(3));
    std::string difference;
    if (kind == "BASE") {
      base[key] = value;
    } else if (kind == "SERVER") {
      ConfigMap properties = base;
      properties[key] = value;
      difference = CompareServer(std::move(properties), expected);
      valid_files += expected.has_value();
    } else {
      difference = CompareValue(resources.at(kind), key, value, expected);
      keys.insert(kind + key);
      ++values;
    }
    if (difference.empty()) continue;
    ++differences;
    fmt::print("{} {}=\"{}\": Apache Kafka: {}; Dohle: {}\n", kind, key, absl::CEscape(value),
               expected.value_or("refused"), difference);
  }
  fmt::print("Compared {} values of {} keys and {} valid files, and found {} differences.\n", values,
             keys.size(), valid_files, differences);
  return differences == 0 && keys.size() > 400 && valid_files > 1000 ? 0 : 1;
}

}  // namespace
}  // namespace dohle::server

int main() { return dohle::server::CompareAll(); }
