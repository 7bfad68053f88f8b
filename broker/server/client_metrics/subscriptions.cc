#include "broker/server/client_metrics/subscriptions.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "broker/server/config/client_selector.h"
#include "lib/base/crc32c.h"
#include "lib/base/java_text.h"
#include "lib/base/log.h"
#include "lib/kafka/settings/config_def.h"

namespace dohle::server {
namespace {

constexpr std::string_view kAllMetrics = "*";
// This is the default of interval.ms. As in Apache Kafka, it is also the longest interval that a client gets.
constexpr int32_t kDefaultIntervalMs = 300'000;
constexpr int32_t kBuiltInIntervalMs = 30'000;

// The dashboards query these metrics, and docs/how-to/client-metrics.md lists them.
constexpr std::string_view kBuiltInPrefixes[] = {
    "org.apache.kafka.consumer.connection.creation.total",
    "org.apache.kafka.consumer.coordinator.commit.latency.",
    "org.apache.kafka.consumer.coordinator.failed.rebalance.total",
    "org.apache.kafka.consumer.coordinator.rebalance.latency.",
    "org.apache.kafka.consumer.fetch.manager.fetch.latency.",
    "org.apache.kafka.consumer.fetch.manager.fetch.throttle.time.",
    "org.apache.kafka.consumer.share.fetch.manager.acknowledgements.error.total",
    "org.apache.kafka.consumer.share.fetch.manager.fetch.latency.",
    "org.apache.kafka.consumer.share.fetch.manager.fetch.throttle.time.",
    "org.apache.kafka.producer.connection.creation.total",
    "org.apache.kafka.producer.node.request.latency.avg",
    "org.apache.kafka.producer.produce.throttle.time.",
    "org.apache.kafka.producer.record.error.total",
    "org.apache.kafka.producer.record.queue.time.",
    "org.apache.kafka.producer.record.retry.total",
    "org.apache.kafka.producer.request.latency."};

// librdkafka 2.5.0 to 2.5.2 abort their process if none of the requested prefixes matches one of their metrics.
// The wrappers for other languages report their own names, and versions such as "2.5.0-rdkafka-2.5.0". A false
// positive is harmless, because the broker discards the metrics that are not subscribed.
bool CrashesOnPrefixes(const TelemetryClient& client) {
  const auto contains = [](std::string_view text, std::string_view part) {
    return text.find(part) != text.npos;
  };
  const std::string_view name = client.software_name, version = client.software_version;
  return (contains(name, "rdkafka") || contains(name, "confluent-kafka") || contains(version, "rdkafka")) &&
         (contains(version, "2.5.0") || contains(version, "2.5.1") || contains(version, "2.5.2"));
}

}  // namespace

bool ClientSubscription::Includes(std::string_view name) const {
  const auto after = std::upper_bound(prefixes.begin(), prefixes.end(), name);
  return after != prefixes.begin() && name.starts_with(*std::prev(after));
}

std::vector<std::string> ClientSubscription::RequestedMetrics(const TelemetryClient& client) const {
  const bool all = !prefixes.empty() && (prefixes.front().empty() || CrashesOnPrefixes(client));
  return all ? std::vector{std::string(kAllMetrics)} : prefixes;
}

Subscriptions::Subscriptions(const Stored& stored) {
  if (stored.empty()) {
    Subscription& built_in = subscriptions_.emplace_back();
    for (const std::string_view prefix : kBuiltInPrefixes) built_in.prefixes.emplace_back(prefix);
    built_in.interval_ms = kBuiltInIntervalMs;
  }
  for (const auto& [name, settings] : stored) {
    StatusOr<Subscription> parsed = Parse(settings);
    if (parsed.ok()) {
      subscriptions_.push_back(*std::move(parsed));
    } else {
      log::Warning("server", "The client metrics subscription {} matches no client. Correct its settings: {}",
                   name, Message(parsed.status()));
    }
  }
}

StatusOr<Subscriptions::Subscription> Subscriptions::Parse(const metadata::ConfigMap& settings) {
  const auto value_of = [&](std::string_view key) {
    const auto found = settings.find(key);
    return found == settings.end() ? std::string_view() : JavaTrim(found->second);
  };
  Subscription subscription;
  subscription.prefixes = kafka::SplitList(value_of("metrics"));
  std::ranges::replace(subscription.prefixes, std::string(kAllMetrics), std::string());
  subscription.interval_ms = ParseJavaInt(value_of("interval.ms")).value_or(kDefaultIntervalMs);
  for (const std::string& entry : kafka::SplitList(value_of("match"))) {
    const std::optional<ClientSelector> selector = ParseClientSelector(entry);
    if (!selector)
      return MakeStatus(StatusCode::kInvalidArgument, "the entry {} of match is malformed", entry);
    StatusOr<regex::JavaPattern> pattern = regex::JavaPattern::CompileUntrusted(selector->expression);
    if (!pattern.ok()) {
      return MakeStatus(StatusCode::kInvalidArgument, "RE2 cannot compile the entry {} of match ({})", entry,
                        Message(pattern.status()));
    }
    // As in Apache Kafka, the last entry for an attribute wins.
    subscription.selectors.insert_or_assign(selector->attribute, *std::move(pattern));
  }
  return subscription;
}

ClientSubscription Subscriptions::For(const TelemetryClient& client) const {
  const std::string instance_id = ToString(client.instance_id), port = std::to_string(client.port);
  const std::array<std::string_view, kClientAttributes.size()> attributes = {
      instance_id, client.client_id, client.software_name, client.software_version, client.address, port};
  const auto matches = [&](const auto& selector) {
    return selector.second.Matches(attributes[selector.first]);
  };

  ClientSubscription result{.interval_ms = kDefaultIntervalMs};
  std::set<std::string_view> prefixes;
  for (const Subscription& subscription : subscriptions_) {
    if (!std::ranges::all_of(subscription.selectors, matches)) continue;
    prefixes.insert(subscription.prefixes.begin(), subscription.prefixes.end());
    result.interval_ms = std::min(result.interval_ms, subscription.interval_ms);
  }
  uint32_t checksum = Crc32c(instance_id + std::to_string(result.interval_ms));
  for (const std::string_view prefix : prefixes) {
    // librdkafka sends a metric once for each prefix that matches it, which would count a delta twice.
    if (result.Includes(prefix)) continue;
    result.prefixes.emplace_back(prefix);
    checksum = Crc32cExtend(Crc32cExtend(checksum, ","), prefix);
  }
  result.id = static_cast<int32_t>(checksum);
  return result;
}

}  // namespace dohle::server
