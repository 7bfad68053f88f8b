#include "lib/link/rules.h"

#include <algorithm>
#include <string>

#include "lib/base/check.h"
#include "lib/base/parse_number.h"
#include "lib/kafka/growth_announcement.h"
#include "lib/kafka/link_properties.h"
#include "lib/kafka/reserved_topics.h"

namespace dohle::link {
namespace {

// A shorter delete.retention.ms may expire during the first copy, or during an ordinary outage.
constexpr int64_t kSafeDeleteRetentionMs = 6 * 3600 * 1000;

// The default names of the topics of metrics reporters, balancers, audit logs, canaries and tiered storage begin with
// these texts. The topics that Apache Kafka itself writes are reserved, so the link never selects them.
constexpr std::string_view kBrokerTopicPrefixes[] = {
    "__CruiseControl",       "__KafkaCruiseControl", "__amazon_msk_",      "__confluent.support.metrics",
    "__redpanda.",           "__strimzi_canary",     "_confluent-metrics", "_confluent-telemetry-metrics",
    "_confluent-tier-state", "_confluent_balancer_", "_redpanda.",         "confluent-audit-log-events",
    "strimzi.cruisecontrol."};

StatusOr<std::optional<regex::JavaPattern>> CompileSelector(std::string_view setting, std::string_view text) {
  if (text.empty()) return std::optional<regex::JavaPattern>();
  const StatusOr<regex::JavaPattern> pattern = regex::JavaPattern::CompileUntrusted(text);
  if (pattern.ok()) return std::optional(*pattern);
  return InvalidArgumentError(
      "{} is not a valid regular expression: {}. Write a name, or a pattern such as `orders.*`.", setting,
      Message(pattern.status()));
}

}  // namespace

StatusOr<Selection> Selection::Create(std::string_view topics, std::string_view exclude_topics,
                                      std::string_view groups) {
  Selection result;
  DOHLE_ASSIGN_OR_RETURN(result.topics_, CompileSelector("dohle.link.topics", topics));
  DOHLE_ASSIGN_OR_RETURN(result.exclude_topics_,
                         CompileSelector("dohle.link.exclude.topics", exclude_topics));
  DOHLE_ASSIGN_OR_RETURN(result.groups_, CompileSelector("dohle.link.groups", groups));
  return result;
}

bool Selection::HasTopic(std::string_view name) const {
  return !kafka::IsReservedTopic(name) && topics_ && topics_->Matches(name) &&
         !(exclude_topics_ && exclude_topics_->Matches(name));
}

bool Selection::HasGroup(std::string_view name) const {
  return !name.empty() && !kafka::IsGrowthGroup(name) && groups_ && groups_->Matches(name);
}

StatusOr<kafka::ConfigMap> MirrorSettings(const kafka::ConfigMap& effective) {
  kafka::ConfigMap settings = {
      {"cleanup.policy", "delete"}, {"retention.bytes", "-1"}, {"retention.ms", "-1"}};
  // Before Apache Kafka 4.0, this setting applies in each direction that has no limit of its own.
  const auto difference = effective.find("message.timestamp.difference.max.ms");
  for (const std::string_view name : kafka::kCopiedSettings) {
    auto found = effective.find(name);
    if (name.starts_with("message.timestamp.") && name.ends_with(".max.ms") &&
        difference != effective.end() && (found == effective.end() || found->second == "9223372036854775807"))
      found = difference;
    if (found == effective.end()) continue;
    const kafka::ConfigKey* key = kafka::FindKey(kafka::ConfigResource::kTopic, name);
    DOHLE_CHECK(key != nullptr);
    const StatusOr<std::string> value = kafka::ParseConfigValue(*key, found->second);
    if (!value.ok()) return InvalidArgumentError("The source's value of {} is not valid in Dohle.", name);
    settings[std::string(name)] = *value;
  }
  return settings;
}

std::vector<std::string> TopicWarnings(std::string_view topic, const kafka::ConfigMap& settings) {
  const auto value = [&settings](std::string_view name) {
    const auto found = settings.find(name);
    return found == settings.end() ? std::string_view() : std::string_view(found->second);
  };
  std::vector<std::string> warnings;
  if (std::ranges::any_of(kBrokerTopicPrefixes,
                          [&](std::string_view prefix) { return topic.starts_with(prefix); }))
    warnings.emplace_back(
        "The source's brokers or their tools write to it, so it never becomes idle for a promotion. Exclude "
        "it "
        "from the link, and delete its mirror if it has one.");
  if (value("errors.deadletterqueue.group.enable") == "true")
    warnings.emplace_back(
        "The source's brokers write the dead letters of share groups to it, which delays its promotion. A "
        "share "
        "group that has moved cannot write its dead letters until then. Stop those groups on the source, "
        "promote "
        "this topic, and then move them.");
  if (kafka::ListContains(value("cleanup.policy"), "compact") &&
      ParseNumber<int64_t>(value("delete.retention.ms")).value_or(INT64_MAX) < kSafeDeleteRetentionMs)
    warnings.emplace_back(
        "Its mirror stops if the first copy or an outage lasts longer than the short delete.retention.ms. "
        "Raise "
        "delete.retention.ms on the source.");
  return warnings;
}

}  // namespace dohle::link
