#include "operator/reconcile/topic/deletion_checks.h"

#include <nlohmann/json.hpp>
#include <set>

#include "operator/api/quantity.h"
#include "operator/reconcile/common/message_text.h"

namespace dohle::reconcile {
namespace {

constexpr k8s::Resource kResourceQuotas{"", "v1", "ResourceQuota", "resourcequotas"};
constexpr const char* kTopicCountQuota = "count/topics.dohle.dev";

}  // namespace

env::Task<StatusOr<bool>> IsScopeDeleted(k8s::Client* api, std::string ns) {
  // Local mode reveals a deleted namespace only in this way. An operator for one namespace may not read it.
  const k8s::ObjectName namespace_name{"", ns};
  const StatusOr<k8s::Json> space = co_await api->Get(k8s::kNamespaces, namespace_name);
  if (space.ok() && !k8s::FindString(*space, "metadata.deletionTimestamp").empty()) co_return true;
  // The API server checks the CRD and the namespace before it validates a new object. An invalid name therefore
  // works like a dry run, except that a full quota or a validating policy cannot hide the result.
  const k8s::Json probe = k8s::NewObject(k8s::kTopics, {ns, "dohle_deletion_probe"});
  const StatusOr<k8s::Json> created = co_await api->Create(k8s::kTopics, probe);
  const std::string_view message = Message(created.status());
  const auto mentions = [&](std::string_view text) { return message.find(text) != std::string_view::npos; };
  if (absl::IsInvalidArgument(created.status()) && mentions("metadata.name: Invalid value")) co_return false;
  if (absl::IsNotFound(created.status()) || mentions("is terminating") || mentions("is being terminated"))
    co_return true;
  co_return MakeStatus(StatusCode::kUnavailable,
                       "cannot find out whether the namespace or the CRD of Topics is being deleted: {}",
                       message);
}

env::Task<void> FindEmptyTopics(KafkaClient* kafka, const std::vector<TopicCandidate>* candidates,
                                TopicSnapshot* snapshot) {
  std::set<std::string> distinct;
  for (const TopicCandidate& candidate : *candidates) {
    if (candidate.resource->spec.deletion_grace_period_seconds == 0) continue;
    const std::string& name = candidate.resource->KafkaName();
    if (candidate.resource->meta.deleting() && snapshot->topics.contains(name)) distinct.insert(name);
  }
  if (distinct.empty()) co_return;
  const std::vector<std::string> names(distinct.begin(), distinct.end());
  const auto described = co_await kafka->admin.DescribeTopics(names);
  std::vector<kafka::client::PartitionWithLeader> partitions;
  for (size_t i = 0; i < names.size(); ++i) {
    ObservedTopic& topic = snapshot->topics[names[i]];
    if (!described[i].ok() || described[i]->id != topic.id) continue;
    topic.empty = !described[i]->partitions.empty();
    for (const auto& partition : described[i]->partitions) {
      // While replicas are out of sync, the high watermark can hide records.
      if (partition.isr.size() < partition.replicas.size()) topic.empty = false;
      partitions.push_back({names[i], partition.index, partition.leader});
    }
  }
  const auto starts = co_await kafka->admin.EarliestOffsets(partitions);
  const auto ends = co_await kafka->admin.LatestOffsets(partitions);
  for (size_t i = 0; i < partitions.size(); ++i) {
    if (!starts[i].ok() || !ends[i].ok() || *starts[i] != *ends[i] || *ends[i] < 0)
      snapshot->topics[partitions[i].topic].empty = false;
  }
}

env::Task<Status> CheckTopicQuota(k8s::Client* api, std::string ns, int64_t topics, int64_t pending) {
  k8s::ListOptions options;
  options.ns = ns;
  options.limit = 0;
  const StatusOr<k8s::ListPage> quotas = co_await api->List(kResourceQuotas, options);
  if (absl::IsNotFound(quotas.status())) co_return OkStatus();  // Local mode has no quotas.
  if (!quotas.ok()) {
    co_return MakeStatus(StatusCode::kUnavailable, "Cannot read the ResourceQuotas of this namespace: {}",
                         Message(quotas.status()));
  }
  for (const k8s::Json& quota : quotas->items) {
    const k8s::Json* hard = k8s::Find(quota, "spec.hard");
    if (hard == nullptr || !hard->contains(kTopicCountQuota) || !hard->at(kTopicCountQuota).is_string())
      continue;
    const auto limit = api::ParseQuantity(hard->at(kTopicCountQuota).get<std::string>());
    if (!limit || topics + pending <= *limit) continue;
    co_return MakeStatus(StatusCode::kResourceExhausted,
                         "The ResourceQuota {} allows {}, and this namespace has {} and {}. Wait until a "
                         "grace period has ended, or ask for a higher quota.",
                         k8s::FindString(quota, "metadata.name"), CountText(*limit, "Topic"),
                         CountText(topics, "Topic"), CountText(pending, "pending deletion"));
  }
  co_return OkStatus();
}

}  // namespace dohle::reconcile
