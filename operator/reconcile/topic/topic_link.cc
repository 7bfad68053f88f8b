#include "operator/reconcile/topic/topic_link.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/kafka/link_properties.h"
#include "lib/link/client.h"
#include "lib/link/rules.h"
#include "operator/api/link_fields.h"

namespace dohle::reconcile {

std::string WhyAwaitMirror(const std::string& name, const api::Link& spec,
                           const StatusOr<link::LinkStatus>& observed) {
  if (!observed.ok() || !api::HasListedSource(spec, *observed))
    return "it is not known yet whether the source has it";
  const auto topic = std::ranges::lower_bound(observed->topics, name, {}, &link::TopicStatus::name);
  if (topic == observed->topics.end() || topic->name != name || topic->phase == link::Phase::kPromoted)
    return "";
  return "its mirror does not exist yet";
}

env::Task<void> ObserveLink(KafkaClient* kafka, const std::vector<TopicCandidate>* candidates,
                            TopicSnapshot* snapshot) {
  const std::optional<api::Link>& spec = snapshot->observed.cluster.link;
  if (!spec) co_return;
  const auto selection =
      link::Selection::Create(api::JoinPatterns(spec->topics), api::JoinPatterns(spec->exclude_topics), "");
  std::vector<std::string> names;
  for (const TopicCandidate& candidate : *candidates) {
    const std::string& name = candidate.resource->KafkaName();
    if (snapshot->topics.contains(name) || candidate.resource->spec.restore) continue;
    // A pattern with a mistake may have been meant for any topic.
    if (!selection.ok() || selection->HasTopic(name)) names.push_back(name);
  }
  if (names.empty()) co_return;
  const link::Request describe;
  const StatusOr<link::LinkStatus> observed = co_await link::Call(kafka->client, describe);
  for (const std::string& name : names) {
    if (std::string why = WhyAwaitMirror(name, *spec, observed); !why.empty())
      snapshot->observed.awaited_mirrors[name] = std::move(why);
  }
}

bool AwaitsMirror(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed) {
  const auto awaited = observed.awaited_mirrors.find(input.resource->KafkaName());
  if (awaited == observed.awaited_mirrors.end()) return false;
  decision.requeue_after = absl::Seconds(2);
  SetReady(
      decision, input, observed, false, topic_reason::kWaitingForLink,
      fmt::format("The link selects topic {}, and {}. See the condition LinkHealthy of {}. To get an empty "
                  "topic instead, add the name to its spec.link.excludeTopics.",
                  awaited->first, awaited->second, observed.cluster.name));
  return true;
}

bool ReportMirror(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed) {
  std::vector<api::Condition>& conditions = decision.status.conditions;
  if (input.configs == nullptr) return api::FindCondition(conditions, kMirrorCondition) != nullptr;
  if (!input.configs->contains(std::string(kafka::kLinkSourceProperty))) {
    api::RemoveCondition(conditions, kMirrorCondition);
    return false;
  }
  api::RemoveCondition(conditions, kGrowthBlockedCondition);
  decision.status.autoscaling.reset();
  api::SetCondition(
      conditions,
      {kMirrorCondition, "True", topic_reason::kReadOnly,
       fmt::format("Topic {} is a read-only mirror. It has the source's partitions and copied settings, "
                   "such as the retention. The spec applies to them after the promotion.",
                   input.resource->KafkaName()),
       input.resource->meta.generation},
      observed.now_ms);
  return true;
}

}  // namespace dohle::reconcile
