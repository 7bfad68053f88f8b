#include "cli/link/broker_differences.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>

#include "lib/base/parse_number.h"
#include "lib/base/text_list.h"
#include "lib/kafka/settings/config_def.h"

namespace dohle::cli {
namespace {

// States which other values of the destination harm no client.
enum class Harmless { kNone, kHigher, kLower, kMoreItems };

struct ClientSetting {
  std::string_view prefix;
  Harmless harmless;
};

// The first entry with which a name begins applies. The settings of the logs are the defaults of new topics.
constexpr ClientSetting kClientSettings[] = {{"auto.create.topics.enable", Harmless::kNone},
                                             {"compression.type", Harmless::kNone},
                                             {"connections.max.idle.ms", Harmless::kHigher},
                                             {"connections.max.reauth.ms", Harmless::kNone},
                                             {"delete.topic.enable", Harmless::kNone},
                                             {"errors.deadletterqueue.", Harmless::kNone},
                                             {"fetch.max.bytes", Harmless::kHigher},
                                             {"group.consumer.assignors", Harmless::kMoreItems},
                                             {"group.consumer.max.", Harmless::kHigher},
                                             {"group.consumer.min.", Harmless::kLower},
                                             {"group.coordinator.rebalance.protocols", Harmless::kMoreItems},
                                             {"group.max.", Harmless::kHigher},
                                             {"group.min.", Harmless::kLower},
                                             {"group.share.max.", Harmless::kHigher},
                                             {"group.share.min.", Harmless::kLower},
                                             {"group.streams.max.", Harmless::kHigher},
                                             {"group.streams.min.", Harmless::kLower},
                                             {"group.", Harmless::kNone},
                                             {"log.cleaner.delete.retention.ms", Harmless::kHigher},
                                             {"log.cleaner.max.compaction.lag.ms", Harmless::kNone},
                                             {"log.cleaner.min.compaction.lag.ms", Harmless::kNone},
                                             {"log.cleanup.policy", Harmless::kNone},
                                             {"log.message.timestamp.type", Harmless::kNone},
                                             {"log.message.timestamp.", Harmless::kHigher},
                                             {"log.retention.bytes", Harmless::kNone},
                                             {"log.retention.ms", Harmless::kNone},
                                             {"max.connection", Harmless::kHigher},
                                             {"max.request.partition.size.limit", Harmless::kHigher},
                                             {"message.max.bytes", Harmless::kHigher},
                                             {"num.partitions", Harmless::kNone},
                                             {"offset.metadata.max.bytes", Harmless::kHigher},
                                             {"offsets.retention.minutes", Harmless::kHigher},
                                             {"producer.id.expiration.ms", Harmless::kHigher},
                                             {"replica.selector.class", Harmless::kNone},
                                             {"socket.request.max.bytes", Harmless::kHigher},
                                             {"transaction.max.timeout.ms", Harmless::kHigher},
                                             {"transaction.partition.verification.enable", Harmless::kNone},
                                             {"transactional.id.expiration.ms", Harmless::kHigher}};

std::string_view ValueOf(const BrokerValues& values, const std::string& name) {
  const auto found = values.find(name);
  return found == values.end() ? std::string_view() : std::string_view(found->second);
}

// Three settings can state the retention, and log.retention.ms takes precedence.
BrokerValues WithRetentionMs(BrokerValues values) {
  for (const auto& [name, unit_ms] :
       {std::pair("log.retention.minutes", 60'000), std::pair("log.retention.hours", 3'600'000)}) {
    if (const std::optional<int32_t> count = ParseNumber<int32_t>(ValueOf(values, name)))
      values.try_emplace("log.retention.ms",
                         std::to_string(std::max<int64_t>(int64_t{*count} * unit_ms, -1)));
  }
  return values;
}

bool IsHarmless(Harmless harmless, std::string_view source, std::string_view destination) {
  if (source == destination) return true;
  if (harmless == Harmless::kMoreItems)
    return std::ranges::all_of(NonEmptyParts(source), [&](std::string_view item) {
      return kafka::ListContains(destination, Trimmed(item));
    });
  const std::optional<int64_t> theirs = ParseNumber<int64_t>(source),
                               ours = ParseNumber<int64_t>(destination);
  // A negative limit means that there is none.
  if (!theirs || !ours || *theirs < 0) return false;
  return harmless == Harmless::kHigher ? *ours > *theirs || *ours < 0
                                       : harmless == Harmless::kLower && *ours < *theirs;
}

}  // namespace

BrokerValues DefaultBrokerValues() {
  BrokerValues values;
  for (const kafka::ConfigKey& key : kafka::KeysOf(kafka::ConfigResource::kBroker)) {
    if (const std::optional<std::string> value = kafka::DefaultOf(key)) values.emplace(key.name, *value);
  }
  return values;
}

std::vector<std::string> BrokerDifferences(const BrokerValues& source, const BrokerValues& destination) {
  const BrokerValues ours = WithRetentionMs(destination);
  std::vector<std::string> differences;
  for (const auto& [name, text] : WithRetentionMs(source)) {
    const kafka::ConfigKey* key = kafka::FindKey(kafka::ConfigResource::kBroker, name);
    if (key == nullptr || key->treatment == kafka::Treatment::kAccepted) continue;
    const bool is_refused = key->treatment == kafka::Treatment::kRefused;
    const auto setting = std::ranges::find_if(
        kClientSettings, [&name](const ClientSetting& each) { return name.starts_with(each.prefix); });
    const bool is_listed = setting != std::end(kClientSettings);
    const StatusOr<std::string> value = kafka::ParseConfigValue(*key, text);
    const std::string_view own = ValueOf(ours, name);
    if ((!is_listed && !is_refused) ||
        IsHarmless(is_listed ? setting->harmless : Harmless::kNone, value.value_or(text), own))
      continue;
    differences.push_back(
        is_refused || !value.ok()
            ? fmt::format(
                  "The source has {}={}, which Dohle does not support. Check that no application needs it.",
                  name, text)
            : fmt::format(
                  "The source has {}={}, but the destination has {}. Unless no application depends on it, "
                  "set that "
                  "value in the Cluster's spec.config or in the brokers' properties before you move any.",
                  name, text, own.empty() ? "no value" : own));
  }
  return differences;
}

}  // namespace dohle::cli
