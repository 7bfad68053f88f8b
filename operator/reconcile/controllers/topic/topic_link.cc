#include "operator/reconcile/controllers/topic/topic_link.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/kafka/link_properties.h"
#include "lib/link/client.h"
#include "lib/link/rules.h"
#include "operator/api/link_fields.h"

namespace dohle::reconcile {
namespace {

// Returns true if `spec` omits a setting in `configs` that must stay if the topic is a promoted mirror. The
// caller then has to ask the controller whether it is one. Retention settings do not count, because
// PlanTopicConfig() protects them on every topic. On an ordinary topic, the operator removes the setting, so
// the request is not repeated.
bool MayDropCopiedSetting(const api::TopicSpec& spec, const kafka::client::TopicConfigs& configs) {
  return !configs.contains(kafka::kLinkSourceProperty) &&
         std::ranges::any_of(configs, [&](const auto& setting) {
           return kafka::IsCopiedSetting(setting.first) &&
                  (setting.first.find("message.") != std::string::npos ||
                   setting.first.starts_with("errors.")) &&
                  std::ranges::count(spec.config, setting.first, &api::StringPairs::value_type::first) == 0;
         });
}

const link::TopicStatus* FindLinkedTopic(const link::LinkStatus& status, const std::string& name) {
  const auto topic = std::ranges::lower_bound(status.topics, name, {}, &link::TopicStatus::name);
  return topic != status.topics.end() && topic->name == name ? &*topic : nullptr;
}

}  // namespace

std::string WhyAwaitMirror(const std::string& name, const api::Link& spec,
                           const StatusOr<link::LinkStatus>& observed) {
  if (!observed.ok() || !api::HasListedSource(spec, *observed))
    return "it is not known yet whether the source has it";
  const link::TopicStatus* topic = FindLinkedTopic(*observed, name);
  return topic == nullptr || topic->phase == link::Phase::kPromoted ? "" : "its mirror does not exist yet";
}

env::Task<void> ObserveLink(KafkaClient* kafka, const std::vector<TopicCandidate>* candidates,
                            TopicSnapshot* snapshot) {
  const std::optional<api::Link>& spec = snapshot->observed.cluster.link;
  StatusOr<link::Selection> selection = link::Selection();
  if (spec)
    selection =
        link::Selection::Create(api::JoinPatterns(spec->topics), api::JoinPatterns(spec->exclude_topics), "");
  std::vector<std::string> missing, maybe_promoted;
  for (const TopicCandidate& candidate : *candidates) {
    const std::string& name = candidate.resource->KafkaName();
    if (const auto configs = snapshot->configs.find(name); configs != snapshot->configs.end()) {
      if (candidate.owns_topic() && MayDropCopiedSetting(candidate.resource->spec, configs->second))
        maybe_promoted.push_back(name);
    } else if (!snapshot->topics.contains(name) && !candidate.resource->spec.restore) {
      // If a pattern is invalid, it may have been meant to select any topic, so all missing topics wait.
      if (!selection.ok() || selection->HasTopic(name)) missing.push_back(name);
    }
  }
  if (missing.empty() && maybe_promoted.empty()) co_return;
  const link::Request describe;
  const StatusOr<link::LinkStatus> observed = co_await link::Call(kafka->client, describe);
  for (const std::string& name : missing) {
    if (std::string why = WhyAwaitMirror(name, *spec, observed); !why.empty())
      snapshot->observed.awaited_mirrors[name] = std::move(why);
  }
  // Ignore these errors. Apache Kafka does not support links, and the Topic's credentials may lack the
  // permission to describe one.
  if (absl::IsUnimplemented(observed.status()) || absl::IsPermissionDenied(observed.status())) co_return;
  for (const std::string& name : maybe_promoted) {
    if (!observed.ok()) {
      snapshot->configs.erase(name);
    } else if (const link::TopicStatus* topic = FindLinkedTopic(*observed, name);
               topic != nullptr && topic->promotion) {
      snapshot->configs.at(name).emplace(kafka::kLinkResultProperty, "");
    }
  }
}

bool AwaitsMirror(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed) {
  const auto awaited = observed.awaited_mirrors.find(input.resource->KafkaName());
  if (awaited == observed.awaited_mirrors.end()) return false;
  decision.requeue_after = absl::Seconds(2);
  SetReady(
      decision, input, observed, false, kReasonWaitingForLink,
      fmt::format("The link selects topic {}, and {}. See the condition LinkHealthy of {}. To get an empty "
                  "topic instead, add the name to its spec.link.excludeTopics.",
                  awaited->first, awaited->second, observed.cluster.name));
  return true;
}

bool ReportMirror(TopicDecision& decision, const TopicInput& input) {
  api::TopicStatus& status = decision.status;
  if (input.configs == nullptr) return status.mirror;
  status.mirror = input.configs->contains(std::string(kafka::kLinkSourceProperty));
  if (!status.mirror) return false;
  api::RemoveCondition(status.conditions, kDegradedCondition);
  status.autoscaling.reset();
  return true;
}

}  // namespace dohle::reconcile
