#include "operator/reconcile/controllers/topic/topic_throttle.h"

#include <charconv>
#include <optional>

#include "lib/base/check.h"
#include "operator/reconcile/decide/balancing/replication_throttle.h"

namespace dohle::reconcile {
namespace {

int64_t RateOf(const std::map<std::string, std::string>& defaults, const char* key) {
  const auto it = defaults.find(key);
  int64_t rate = 0;
  if (it != defaults.end()) std::from_chars(it->second.data(), it->second.data() + it->second.size(), rate);
  return rate;
}

AlterConfigs::Change Default(const char* key, std::optional<int64_t> rate) {
  AlterConfigs::Change change{AlterConfigs::Kind::kBroker, "", key, std::nullopt};
  if (rate) change.value = std::to_string(*rate);
  return change;
}

// Returns the topics that are about to be copied, plus those that are being copied under the operator's
// throttle.
std::set<std::string> Throttled(const Topology& topology, std::set<std::string> copied) {
  if (!topology.throttled_topics) return copied;
  for (const std::string& topic : CopiedTopics(topology)) {
    const auto throttled = topology.throttled_topics->find(topic);
    if (throttled != topology.throttled_topics->end() && throttled->second == "*") copied.insert(topic);
  }
  return copied;
}

TopicThrottle PlanWithRateOfOtherTool(const Topology& topology, const std::set<std::string>& copied) {
  if (!topology.throttled_topics) return {.throttle_active = true};
  std::set<std::string> listed;
  for (const auto& [topic, replicas] : *topology.throttled_topics) {
    if (IsOperatorList(replicas)) listed.insert(topic);
  }
  const bool active = !listed.empty() || !copied.empty();
  const std::set<std::string> in_progress = CopiedTopics(topology);
  std::erase_if(listed, [&](const std::string& topic) { return !in_progress.contains(topic); });
  return {ThrottleListedReplicas(topology, listed, copied), /*may_copy=*/true, active};
}

}  // namespace

bool IsTopicThrottle(const std::map<std::string, std::string>& defaults) {
  const int64_t leaders = RateOf(defaults, kLeaderThrottle);
  return leaders > 0 && leaders < INT64_MAX && RateOf(defaults, kFollowerThrottle) == leaders + 1;
}

TopicThrottle PlanTopicThrottle(const Topology& topology, const std::set<std::string>& copied) {
  TopicThrottle plan;
  const bool set_by_operator = topology.broker_defaults && IsTopicThrottle(*topology.broker_defaults);
  const bool set_externally =
      topology.broker_defaults && !set_by_operator && ThrottleOf(*topology.broker_defaults) > 0;
  if (set_externally) return PlanWithRateOfOtherTool(topology, copied);
  const std::set<std::string> throttled = Throttled(topology, copied);
  if (!topology.broker_defaults || (!set_by_operator && throttled.empty())) {
    plan.may_copy = true;
    if (!topology.broker_defaults) return plan;
    // Remove the operator's leftover lists of throttled replicas. They have no effect without a rate, but
    // would throttle again as soon as a user sets one.
    plan.changes = ThrottleListedReplicas(topology, {}, {});
    plan.throttle_active = !topology.throttled_topics || !plan.changes.changes.empty();
    return plan;
  }
  plan.throttle_active = true;
  if (!set_by_operator) {
    plan.changes.changes = {Default(kLeaderThrottle, kTopicThrottle),
                            Default(kFollowerThrottle, kTopicThrottle + 1)};
    return plan;
  }
  plan.changes = ThrottleTopics(topology, throttled);
  plan.may_copy = topology.throttled_topics.has_value();
  if (throttled.empty() && plan.may_copy && plan.changes.changes.empty()) {
    plan.changes.changes = {Default(kLeaderThrottle, std::nullopt), Default(kFollowerThrottle, std::nullopt)};
    plan.throttle_active = false;
  }
  // The throttle must outlast every copy that is about to start.
  DOHLE_CHECK(plan.throttle_active || copied.empty());
  return plan;
}

}  // namespace dohle::reconcile
