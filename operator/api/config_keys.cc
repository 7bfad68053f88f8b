#include "operator/api/config_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "absl/strings/ascii.h"
#include "lib/kafka/settings/config_def.h"
#include "operator/api/nearest_name.h"

namespace dohle::api {
namespace {

constexpr std::string_view kListenerPrefix = "listener.name.";

// The parts of `listener.name.LISTENER.PROPERTY`.
struct ListenerOverride {
  std::string_view listener;
  std::string_view property;
};

std::optional<ListenerOverride> ParseOverride(std::string_view key) {
  if (!key.starts_with(kListenerPrefix)) return std::nullopt;
  key.remove_prefix(kListenerPrefix.size());
  const size_t dot = key.find('.');
  if (dot == std::string_view::npos) return std::nullopt;
  return ListenerOverride{key.substr(0, dot), key.substr(dot + 1)};
}

bool IsBrokerKey(std::string_view key) { return FindKey(kafka::ConfigResource::kBroker, key) != nullptr; }

bool HasListener(std::span<const std::string> listeners, std::string_view name) {
  const std::string lower = absl::AsciiStrToLower(std::string(name));
  return lower == "controller" || std::ranges::find(listeners, lower) != listeners.end();
}

// Returns whether a listener can override `property`. SASL properties have the mechanism as a further prefix.
bool IsOverridable(std::string_view property) {
  const std::string_view without_mechanism = property.substr(property.find('.') + 1);
  return IsBrokerKey(property) ||
         (IsBrokerKey(without_mechanism) &&
          (without_mechanism.starts_with("sasl.") || without_mechanism == "connections.max.reauth.ms"));
}

// Converts spellings such as KAFKA_LOG_RETENTION_MS and log-retention-ms to the style of a property.
std::string InPropertyStyle(std::string_view key) {
  std::string name = absl::AsciiStrToLower(std::string(key));
  std::ranges::replace_if(name, [](char c) { return c == '_' || c == '-'; }, '.');
  return name.starts_with("kafka.") ? name.substr(name.find('.') + 1) : name;
}

// Returns the broker property or topic property that is most similar to `key`, or an empty string.
std::string_view NearestProperty(std::string_view key, bool prefer_topic_keys) {
  std::vector<std::string_view> names;
  for (const kafka::ConfigKey& broker_key : KeysOf(kafka::ConfigResource::kBroker))
    names.push_back(broker_key.name);
  for (const kafka::ConfigKey& topic_key : KeysOf(kafka::ConfigResource::kTopic)) {
    names.insert(prefer_topic_keys ? names.begin() : names.end(), topic_key.name);
  }
  return NearestName(InPropertyStyle(key), names);
}

std::string_view SuggestBrokerKey(std::string_view key) {
  const std::string_view nearest = NearestProperty(key, false);
  if (IsBrokerKey(nearest)) return nearest;
  const std::vector<std::string_view> synonyms = kafka::BrokerSynonymsOfTopicKey(nearest);
  return synonyms.empty() ? std::string_view() : synonyms.front();
}

std::string_view SuggestTopicKey(std::string_view key) {
  const std::string_view nearest = NearestProperty(key, true);
  for (const kafka::ConfigKey& topic_key : KeysOf(kafka::ConfigResource::kTopic)) {
    if (topic_key.name == nearest || kafka::ListContains(topic_key.synonyms, nearest)) return topic_key.name;
  }
  return {};
}

}  // namespace

bool IsKnownBrokerKey(std::string_view key, std::span<const std::string> listeners) {
  const std::optional<ListenerOverride> parts = ParseOverride(key);
  if (!parts) return IsBrokerKey(key);
  return HasListener(listeners, parts->listener) && IsOverridable(parts->property);
}

std::string ExplainUnknownBrokerKey(std::string_view key, std::span<const std::string> listeners) {
  const std::optional<ListenerOverride> parts = ParseOverride(key);
  if (parts && !HasListener(listeners, parts->listener)) {
    return fmt::format("{} refers to the listener {}, but spec.listeners contains only {}.", key,
                       parts->listener, fmt::join(listeners, ", "));
  }
  const std::string_view property = parts ? parts->property : key;
  std::string text = FindKey(kafka::ConfigResource::kTopic, property) != nullptr
                         ? fmt::format("{} is a topic property, not a broker property.", key)
                         : fmt::format("{} is not a known broker property.", key);
  if (const std::string_view suggestion = SuggestBrokerKey(property); !suggestion.empty()) {
    text += fmt::format(" Did you mean {}{}?", key.substr(0, key.size() - property.size()), suggestion);
  }
  return text;
}

std::string ExplainTopicConfigError(std::string_view message) {
  // Apache Kafka's text offers no way to stop tiering without losing records.
  if (message.find("invalid to disable remote storage") != std::string_view::npos)
    return fmt::format("{} With Dohle, `dohle topic recall` stops tiering and keeps all records.", message);
  constexpr std::string_view kUnknownName = "Unknown topic config name: ";
  const size_t start = message.find(kUnknownName);
  if (start == std::string_view::npos) return std::string(message);
  const std::string_view rest = message.substr(start + kUnknownName.size());
  const std::string_view key = rest.substr(0, rest.find(' '));
  const std::string_view suggestion = SuggestTopicKey(key);
  std::string text = fmt::format("{}.", message);
  if (IsBrokerKey(key)) text += " It is a broker property, not a topic property.";
  if (suggestion.empty() || suggestion == key) return text + " Remove it from spec.config.";
  return text + fmt::format(" Did you mean {}?", suggestion);
}

}  // namespace dohle::api
