#include "operator/api/config_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "absl/strings/ascii.h"
#include "operator/api/nearest_name.h"

namespace dohle::api {
namespace {

constexpr std::string_view kBrokerKeys[] = {
#include "operator/api/broker_keys.inc"
};

constexpr TopicKey kTopicKeys[] = {
    {"cleanup.policy", "log.cleanup.policy"},
    {"compression.gzip.level", "compression.gzip.level"},
    {"compression.lz4.level", "compression.lz4.level"},
    {"compression.type", "compression.type"},
    {"compression.zstd.level", "compression.zstd.level"},
    {"delete.retention.ms", "log.cleaner.delete.retention.ms"},
    {"file.delete.delay.ms", "log.segment.delete.delay.ms"},
    {"flush.messages", "log.flush.interval.messages"},
    {"flush.ms", "log.flush.interval.ms"},
    {"follower.replication.throttled.replicas", ""},
    {"index.interval.bytes", "log.index.interval.bytes"},
    {"internal.segment.bytes", ""},
    {"leader.replication.throttled.replicas", ""},
    {"local.retention.bytes", "log.local.retention.bytes"},
    {"local.retention.ms", "log.local.retention.ms"},
    {"max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"},
    {"max.message.bytes", "message.max.bytes"},
    {"message.timestamp.after.max.ms", "log.message.timestamp.after.max.ms"},
    {"message.timestamp.before.max.ms", "log.message.timestamp.before.max.ms"},
    {"message.timestamp.type", "log.message.timestamp.type"},
    {"min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio"},
    {"min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms"},
    {"min.insync.replicas", "min.insync.replicas"},
    {"preallocate", "log.preallocate"},
    {"remote.log.copy.disable", ""},
    {"remote.log.delete.on.disable", ""},
    {"remote.storage.enable", ""},
    {"retention.bytes", "log.retention.bytes"},
    {"retention.ms", "log.retention.ms"},
    {"segment.bytes", "log.segment.bytes"},
    {"segment.index.bytes", "log.index.size.max.bytes"},
    {"segment.jitter.ms", "log.roll.jitter.ms"},
    {"segment.ms", "log.roll.ms"},
    {"unclean.leader.election.enable", "unclean.leader.election.enable"},
};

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

bool IsBrokerKey(std::string_view key) { return std::ranges::binary_search(kBrokerKeys, key); }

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
  std::vector<std::string_view> names(std::begin(kBrokerKeys), std::end(kBrokerKeys));
  for (const TopicKey& topic_key : kTopicKeys) {
    names.insert(prefer_topic_keys ? names.begin() : names.end(), topic_key.name);
  }
  return NearestName(InPropertyStyle(key), names);
}

const TopicKey* FindTopicKey(std::string_view name) {
  const auto* found = std::ranges::find(kTopicKeys, name, &TopicKey::name);
  return found == std::end(kTopicKeys) ? nullptr : found;
}

std::string_view SuggestBrokerKey(std::string_view key) {
  const std::string_view nearest = NearestProperty(key, false);
  const TopicKey* topic_key = FindTopicKey(nearest);
  return topic_key == nullptr || IsBrokerKey(nearest) ? nearest : topic_key->broker_key;
}

std::string_view SuggestTopicKey(std::string_view key) {
  std::string nearest(NearestProperty(key, true));
  if (nearest.empty()) return {};
  // Only brokers accept durations in other units than milliseconds.
  if (nearest.ends_with(".hours") || nearest.ends_with(".minutes")) {
    nearest = nearest.substr(0, nearest.rfind('.')) + ".ms";
  }
  for (const TopicKey& topic_key : kTopicKeys) {
    if (topic_key.name == nearest || topic_key.broker_key == nearest) return topic_key.name;
  }
  return {};
}

}  // namespace

std::span<const std::string_view> BrokerKeys() { return kBrokerKeys; }
std::span<const TopicKey> TopicKeys() { return kTopicKeys; }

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
  std::string text = FindTopicKey(property) != nullptr
                         ? fmt::format("{} is a topic property, not a broker property.", key)
                         : fmt::format("{} is not a known broker property.", key);
  if (const std::string_view suggestion = SuggestBrokerKey(property); !suggestion.empty()) {
    text += fmt::format(" Did you mean {}{}?", key.substr(0, key.size() - property.size()), suggestion);
  }
  return text;
}

std::string ExplainTopicConfigError(std::string_view message) {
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
