#include "operator/reconcile/controllers/topic/topic_config.h"

#include <algorithm>
#include <limits>
#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "lib/base/check.h"
#include "lib/kafka/key_order.h"
#include "lib/kafka/link_properties.h"
#include "lib/kafka/restore_properties.h"
#include "lib/kafka/settings/config_def.h"
#include "operator/api/config_value.h"

namespace dohle::reconcile {
namespace {

constexpr const char* kDefaultReplicationFactorKey = "default.replication.factor";
constexpr std::string_view kCleanupPolicyKey = "cleanup.policy";
// This setting has no broker-level default to compare with. Removing an override of "true" would either
// delete the remote segments or be refused.
constexpr std::string_view kRemoteStorageKey = "remote.storage.enable";

std::string CanonicalTopicValue(std::string_view key, std::string_view value) {
  return api::CanonicalSetting(kafka::ConfigResource::kTopic, key, value);
}

// Returns the topic properties that decide which records may be deleted.
std::vector<std::string_view> TopicRetentionKeys() {
  std::vector<std::string_view> keys =
      KeysWithTrait(kafka::ConfigResource::kTopic, kafka::ConfigKey::kRetention);
  std::erase(keys, "min.cleanable.dirty.ratio");  // It only decides how often a log is compacted.
  return keys;
}

bool IsRetentionKey(std::string_view key) { return std::ranges::count(TopicRetentionKeys(), key) > 0; }

// The code that throttles reassignments owns these properties.
bool IsThrottleKey(std::string_view key) {
  return key == "follower.replication.throttled.replicas" || key == "leader.replication.throttled.replicas";
}

// Returns true for the settings that `dohle topic recall` writes, which the operator must not remove. The
// command sets dohle.remote.log.recall while it runs, and finally sets remote.storage.enable=false. Without
// that override, a cluster that tiers topics by default would tier the topic again.
bool BelongsToRecall(std::string_view key, std::string_view value) {
  return key == "dohle.remote.log.recall" ||
         (key == kRemoteStorageKey && CanonicalTopicValue(key, value) == "false");
}

bool HasConfigKey(const api::StringPairs& config, std::string_view key) {
  return std::any_of(config.begin(), config.end(), [&](const auto& pair) { return pair.first == key; });
}

std::set<std::string> ParseCleanupPolicies(std::string_view value) {
  const std::string normal = CanonicalTopicValue(kCleanupPolicyKey, value);
  return absl::StrSplit(normal, ',', absl::SkipEmpty());
}

// A negative limit means "unlimited".
std::optional<int64_t> ParseRetentionLimit(const std::string& value) {
  int64_t limit = 0;
  if (!absl::SimpleAtoi(value, &limit)) return std::nullopt;
  return limit < 0 ? std::numeric_limits<int64_t>::max() : limit;
}

bool RemovalMayDeleteRecords(const std::string& key, const std::string& value,
                             const kafka::client::TopicConfigs& inherited) {
  if (key == kRemoteStorageKey) return CanonicalTopicValue(key, value) == "true";
  if (!IsRetentionKey(key)) return false;
  const auto fallback = inherited.find(key);
  if (fallback == inherited.end()) return true;
  if (key == kCleanupPolicyKey) {
    // The policies "delete" and "compact" each remove records that the other one keeps. Removing the override
    // is therefore unsafe if the default has a policy that the override lacks.
    const std::set<std::string> present = ParseCleanupPolicies(value);
    const std::set<std::string> next = ParseCleanupPolicies(fallback->second);
    return !std::includes(present.begin(), present.end(), next.begin(), next.end());
  }
  const std::optional<int64_t> present = ParseRetentionLimit(value);
  const std::optional<int64_t> next = ParseRetentionLimit(fallback->second);
  return !present || !next || *next < *present;
}

}  // namespace

std::vector<std::string> BrokerConfigKeys() {
  std::vector<std::string> keys = {kDefaultReplicationFactorKey};
  for (const std::string_view key : TopicRetentionKeys()) {
    for (const std::string_view synonym : kafka::BrokerSynonymsOfTopicKey(key)) keys.emplace_back(synonym);
  }
  return keys;
}

int32_t DefaultReplicationFactor(const BrokerConfig& broker) {
  const auto value = broker.find(kDefaultReplicationFactorKey);
  int32_t replicas = 0;
  return value != broker.end() && absl::SimpleAtoi(value->second, &replicas) ? std::max(replicas, 0) : 0;
}

kafka::client::TopicConfigs InheritedRetention(const BrokerConfig& broker) {
  kafka::client::TopicConfigs inherited;
  for (const std::string_view key : TopicRetentionKeys()) {
    // The first synonym that has a value takes effect.
    for (const std::string_view synonym : kafka::BrokerSynonymsOfTopicKey(key)) {
      const auto value = broker.find(std::string(synonym));
      if (value == broker.end()) continue;
      const int64_t factor = kafka::SynonymFactor(synonym);
      int32_t count = 0;  // Kafka's minutes and hours have 32 bits, so the product cannot overflow.
      const bool converts = factor != 1 && absl::SimpleAtoi(value->second, &count) && count >= 0;
      inherited.emplace(key, converts ? std::to_string(count * factor) : value->second);
    }
  }
  return inherited;
}

api::StringPairs WantedTopicConfig(const api::TopicSpec& spec,
                                   const std::optional<api::KeyOrderStatus>& order) {
  api::StringPairs wanted = spec.config;
  if (!spec.preserve_key_order) return wanted;
  std::optional<api::KeyPartitioner> partitioner = spec.preserve_key_order->partitioner;
  if (!partitioner && order) partitioner = order->partitioner;
  const bool accepts = spec.preserve_key_order->late_records == api::LateRecords::kAccept;
  wanted.emplace_back(kafka::kLateRecordsProperty,
                      accepts ? kafka::kAcceptLateRecords : kafka::kRefuseLateRecords);
  wanted.emplace_back(
      kafka::kPartitionerProperty,
      partitioner ? kafka::Name(static_cast<kafka::Partitioner>(*partitioner)) : kafka::kUnknownPartitioner);
  return wanted;
}

bool OmitsRetention(const api::StringPairs& wanted, const kafka::client::TopicConfigs& overrides) {
  return std::any_of(overrides.begin(), overrides.end(), [&](const auto& pair) {
    return IsRetentionKey(pair.first) && !HasConfigKey(wanted, pair.first);
  });
}

TopicConfigPlan PlanTopicConfig(const api::StringPairs& wanted, const kafka::client::TopicConfigs& overrides,
                                const kafka::client::TopicConfigs& inherited) {
  TopicConfigPlan plan;
  const bool mirror = overrides.contains(std::string(kafka::kLinkSourceProperty));
  const bool promoted = overrides.contains(std::string(kafka::kLinkResultProperty));
  for (const auto& [key, value] : wanted) {
    if (mirror && kafka::IsCopiedSetting(key)) continue;
    const auto it = overrides.find(key);
    if (it == overrides.end() || CanonicalTopicValue(key, it->second) != CanonicalTopicValue(key, value))
      plan.changes.emplace_back(key, value);
  }
  for (const auto& [key, value] : overrides) {
    if (HasConfigKey(wanted, key) || IsThrottleKey(key) || BelongsToRecall(key, value)) continue;
    if (kafka::IsRestoreRecord(key) || key == kafka::kRetentionHoldProperty || key == kafka::kGrowthsProperty)
      continue;
    if (kafka::IsLinkRecord(key) || (mirror && kafka::IsCopiedSetting(key))) continue;
    if (RemovalMayDeleteRecords(key, value, inherited)) {
      plan.kept.emplace_back(key, value);
    } else if (promoted && kafka::IsCopiedSetting(key)) {
      continue;
    } else if (key == kafka::kPartitionerProperty && overrides.contains(kafka::kGrowthsProperty)) {
      // The brokers discard their history of the topic's partition increases only when the partitioner is set
      // to this value. Set it first. The next pass then removes the setting.
      plan.changes.emplace_back(key, std::string(kafka::kNoPartitioner));
    } else {
      plan.changes.emplace_back(key, std::nullopt);
    }
  }
  DOHLE_CHECK(std::is_sorted(plan.kept.begin(), plan.kept.end()));
  return plan;
}

}  // namespace dohle::reconcile
