#include "operator/reconcile/controllers/marks/manager_marks.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "lib/base/text_list.h"
#include "lib/kafka/manager_mark.h"
#include "operator/api/config_value.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/ownership/attachment.h"
#include "operator/reconcile/controllers/topic/topic_decision.h"
#include "operator/reconcile/controllers/topic/topic_status.h"
#include "operator/reconcile/controllers/user/user_access.h"
#include "operator/resources/broker_config.h"
#include "operator/resources/live_config.h"

namespace dohle::reconcile {
namespace {

using kafka::ManagerMark;

ManagerMark NewMark(const MarkInput& input, const char* kind, const k8s::ObjectMeta& meta,
                    std::string_view file) {
  return {kind, meta.name.ns, meta.name.name, std::string(file), input.local_mode};
}

ManagerMark MarkOfCluster(const MarkInput& input) {
  const ClusterResource& cluster = *input.cluster;
  ManagerMark mark =
      NewMark(input, "Cluster", cluster.meta, cluster.meta.Annotation(kManifestFileAnnotation));
  for (const auto& [key, value] : resources::LiveConfig(cluster.spec))
    mark.fields[ManagerMark::kSetting + key] = api::IsSecretConfigKey(key) ? "" : value;
  for (const api::BrokerStatus& broker : cluster.status.brokers)
    mark.fields[ManagerMark::kBroker + std::to_string(broker.id)] = "";
  constexpr std::string_view kBrokers = "Broker/";
  for (const api::PlanStep& step : cluster.status.plan) {
    if (step.action != "MoveReplicas" || !step.object.starts_with(kBrokers)) continue;
    for (const std::string_view id : NonEmptyParts(std::string_view(step.object).substr(kBrokers.size())))
      mark.fields[ManagerMark::kBroker + std::string(id)] = ManagerMark::kDrained;
  }
  if (cluster.spec.balance.mode == api::BalanceMode::kAuto) mark.fields[ManagerMark::kBalances] = "";
  if (cluster.spec.link) mark.fields[ManagerMark::kPromotes] = "";
  if (!input.throttle.empty()) mark.fields[ManagerMark::kThrottles] = input.throttle;
  if (!cluster.status.upgrade.plan.empty()) mark.fields[ManagerMark::kRaisesFeatures] = "";
  mark.fields[ManagerMark::kMinInSync] =
      std::to_string(resources::DefaultMinInSyncReplicasFor(cluster.spec.brokers));
  return mark;
}

ManagerMark MarkOfTopic(const MarkInput& input, const TopicResource& topic) {
  ManagerMark mark = NewMark(input, "Topic", topic.meta, topic.file);
  for (const auto& [key, value] : WantedTopicConfig(topic.spec, topic.status.key_order))
    mark.fields[ManagerMark::kSetting + key] = value;
  mark.fields[ManagerMark::kReplicas] =
      std::to_string(topic.spec.replicas.value_or(resources::DefaultTopicReplicas(input.cluster->spec)));
  if (topic.spec.restore) mark.fields[ManagerMark::kKeepsDeleted] = "";
  return mark;
}

ManagerMark MarkOfUser(const MarkInput& input, const UserResource& user) {
  ManagerMark mark = NewMark(input, "User", user.meta, user.file);
  for (const kafka::Acl& acl : DesiredAcls(user)) mark.fields[kafka::AclField(acl)] = "";
  for (const auto& [key, value] : DesiredQuotas(user))
    mark.fields[ManagerMark::kQuota + key] = fmt::format("{}", value);
  if (user.type() == api::UserAuthenticationType::kScram) mark.fields[ManagerMark::kPassword] = "";
  return mark;
}

bool ClaimsTopicOf(const TopicResource& topic, const ClusterResource& cluster) {
  return !topic.status.topic_id.empty() && topic.status.cluster_id == cluster.status.cluster_id;
}

// Returns true if `topic` is in another namespace and states that it manages a topic of this Cluster, but the
// Cluster's brokers have not confirmed its topic id. A Topic with an invalid spec needs no confirmation,
// because it never gets a new mark, and can only keep an existing one.
bool LacksConfirmation(const TopicResource& topic, const MarkInput& input) {
  if (topic.spec.cluster || topic.meta.name.ns == input.cluster->meta.name.ns || !topic.errors.empty() ||
      !ClaimsTopicOf(topic, *input.cluster))
    return false;
  const auto real = input.topic_ids.find(topic.KafkaName());
  return real == input.topic_ids.end() || real->second != topic.status.topic_id;
}

// Several Topic resources can name the same Kafka topic, and the one with the highest rank gets the mark.
// Returns the rank of `topic`, which is 0 if it manages no topic of `cluster`.
int MarkRankOf(const TopicResource& topic, const ClusterResource& cluster) {
  if (topic.meta.deleting()) return 0;
  const bool owns = ClaimsTopicOf(topic, cluster);
  if (!topic.spec.cluster) return owns ? 1 : 0;
  if (topic.meta.name.ns != cluster.meta.name.ns || *topic.spec.cluster != cluster.meta.name.name) return 0;
  if (owns) return 3;
  // A new Topic is marked at once, so that the mark exists when the Topic becomes ready.
  const std::string_view reason = ReadyReason(topic.status);
  const bool refused = reason == kReasonAdoptionRefused || reason == kReasonResourceConflict;
  return refused ? 0 : 2;
}

}  // namespace

std::vector<std::string> UnconfirmedTopics(const MarkInput& input) {
  std::set<std::string> names;
  for (const TopicRef& topic : input.topics) {
    if (LacksConfirmation(*topic, input)) names.insert(topic->KafkaName());
  }
  return {names.begin(), names.end()};
}

kafka::Attachments PlanMarks(const MarkInput& input, const kafka::Attachments& stored) {
  kafka::Attachments wanted;
  const auto keep = [&](const std::string& key) {
    if (const auto found = stored.find(key); found != stored.end()) wanted.insert(*found);
  };
  const std::string cluster_key(kafka::kClusterMarkView);
  if (!input.cluster->errors.empty()) {
    keep(cluster_key);
  } else if (!input.cluster->spec.paused) {
    wanted[cluster_key] = FormatMark(MarkOfCluster(input));
  }
  std::map<std::string, int> ranks;
  for (const TopicRef& topic : input.topics) {
    const std::string key = std::string(kafka::kTopicMarkViewPrefix) + topic->KafkaName();
    const int rank = MarkRankOf(*topic, *input.cluster);
    if (rank <= ranks[key] || LacksConfirmation(*topic, input)) continue;
    ranks[key] = rank;
    if (topic->errors.empty()) {
      wanted[key] = FormatMark(MarkOfTopic(input, *topic));
    } else {
      keep(key);
    }
  }
  for (const UserRef& user : input.users) {
    const api::Condition* ready = api::FindCondition(user->status.conditions, kReadyCondition);
    if (user->meta.deleting() || (ready != nullptr && ready->reason == kReasonResourceConflict)) continue;
    const std::string key = std::string(kafka::kUserMarkViewPrefix) + user->Username();
    if (user->errors.empty()) {
      wanted[key] = FormatMark(MarkOfUser(input, *user));
    } else {
      keep(key);
    }
  }
  return wanted;
}

}  // namespace dohle::reconcile
