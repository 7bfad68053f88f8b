#include "operator/reconcile/observe/state/kept_config.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>

#include "absl/strings/numbers.h"
#include "lib/base/java_text.h"
#include "lib/kafka/settings/config_def.h"
#include "lib/kafka/settings/settings.h"
#include "operator/resources/broker_config.h"

namespace dohle::reconcile {
namespace {

// This list omits `log.retention.bytes`. Its default is unlimited, so removing that key never reduces
// retention.
constexpr std::string_view kOtherRetentionKeys[] = {
    "log.cleaner.delete.retention.ms", "log.cleaner.min.compaction.lag.ms", "offsets.retention.minutes"};
constexpr std::string_view kLogCleanupPolicyKey = "log.cleanup.policy";
// The defaults of these keys depend on the number of brokers (resources::DefaultConfig).
constexpr std::string_view kReplicationKeys[] = {"default.replication.factor",
                                                 "min.insync.replicas",
                                                 "offsets.topic.replication.factor",
                                                 "share.coordinator.state.topic.min.isr",
                                                 "share.coordinator.state.topic.replication.factor",
                                                 "transaction.state.log.min.isr",
                                                 "transaction.state.log.replication.factor"};

std::optional<int64_t> IntegerAt(const resources::ConfigValues& values, std::string_view key) {
  const auto found = values.find(std::string(key));
  int64_t number = 0;
  if (found == values.end() || !absl::SimpleAtoi(found->second, &number)) return std::nullopt;
  return number;
}

// These keys are three spellings of one setting. The first one that is set takes precedence.
std::vector<std::string_view> LogRetentionKeys() { return kafka::BrokerSynonymsOfTopicKey("retention.ms"); }

bool IsLogRetentionKey(std::string_view key) { return std::ranges::count(LogRetentionKeys(), key) > 0; }

double LogRetentionMs(const resources::ConfigValues& values) {
  for (const std::string_view key : LogRetentionKeys()) {
    const std::optional<int64_t> value = IntegerAt(values, key);
    if (!value) continue;
    // A negative value retains records forever.
    if (*value < 0) return std::numeric_limits<double>::infinity();
    return static_cast<double>(*value) * static_cast<double>(kafka::SynonymFactor(key));
  }
  return static_cast<double>(kafka::TopicSettings().retention_ms);
}

// Returns true if the earlier log retention must stay in effect, because `spec` would shorten it without
// asking for that. Adding or changing a retention key counts as asking, but leaving one in place does not.
bool KeepsLogRetention(const resources::ConfigValues& earlier, const api::ClusterSpec& spec) {
  const resources::ConfigValues stated(spec.config.begin(), spec.config.end());
  const auto is_requested = [&](const std::string_view key) {
    const std::optional<int64_t> value = IntegerAt(stated, key);
    return value && value != IntegerAt(earlier, key);
  };
  return std::ranges::none_of(LogRetentionKeys(), is_requested) &&
         LogRetentionMs(stated) < LogRetentionMs(earlier);
}

bool DefaultWouldReduce(const std::string& key, const resources::ConfigValues& earlier,
                        const api::ClusterSpec& spec) {
  if (IsLogRetentionKey(key)) return KeepsLogRetention(earlier, spec);
  if (key == kLogCleanupPolicyKey) return earlier.at(key).find("delete") == std::string::npos;
  const int64_t value = IntegerAt(earlier, key).value_or(0);
  if (std::ranges::count(kOtherRetentionKeys, key) > 0)
    return value > ParseJavaLong(kafka::FindBrokerKey(key)->default_value).value();
  return std::ranges::count(kReplicationKeys, key) > 0 && value <= spec.brokers &&
         value > IntegerAt(resources::DefaultConfig(spec), key).value_or(1);
}

}  // namespace

bool MayBeKept(std::string_view key) {
  return IsLogRetentionKey(key) || key == kLogCleanupPolicyKey ||
         std::ranges::count(kReplicationKeys, key) > 0 || std::ranges::count(kOtherRetentionKeys, key) > 0;
}

api::StringPairs KeptConfig(const resources::ConfigValues& earlier, const api::ClusterSpec& spec) {
  const resources::ConfigValues stated(spec.config.begin(), spec.config.end());
  api::StringPairs kept;
  for (const auto& [key, value] : earlier) {
    if (!stated.contains(key) && DefaultWouldReduce(key, earlier, spec)) kept.emplace_back(key, value);
  }
  return kept;
}

}  // namespace dohle::reconcile
