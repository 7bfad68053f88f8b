#include "operator/reconcile/controllers/topic/deletion_sweeper.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/log.h"
#include "operator/k8s/requests.h"
#include "operator/reconcile/common/ownership/ownership.h"
#include "operator/reconcile/controllers/topic/topic_deletion.h"

namespace dohle::reconcile {
namespace {

// Returns true if the broker's list of all topics lacks the topic of `deletion`. The topic may still exist,
// because a broker omits the topics that the operator has no permission to describe.
bool IsUnlisted(const PendingDeletion& deletion, const TopicSnapshot& snapshot) {
  if (!snapshot.has_all_topics) return false;
  const auto topic = snapshot.topics.find(deletion.topic.KafkaName());
  return topic == snapshot.topics.end() || ToString(topic->second.id) != deletion.topic_id();
}

std::vector<std::string> TopicNames(const std::vector<PendingDeletionRef>& deletions) {
  std::vector<std::string> names;
  for (const PendingDeletionRef& deletion : deletions) names.push_back(deletion->topic.KafkaName());
  return names;
}

}  // namespace

DeletionSweeper::DeletionSweeper(const env::Clock& clock, k8s::Client& api, EventSink& events,
                                 const TopicOwners& owners, std::function<bool()> can_act)
    : clock_(clock),
      api_(api),
      events_(events),
      owners_(owners),
      can_act_(std::move(can_act)),
      next_attempt_(clock.Now() + kSweepInterval) {}

env::Task<std::vector<TopicId>> DeletionSweeper::Sweep(KafkaClient* kafka, const TopicInputs* inputs,
                                                       const TopicSnapshot* snapshot) {
  using State = KafkaCluster::State;
  const KafkaCluster& cluster = inputs->cluster;
  ended_.clear();
  Deletions due, unlisted;
  for (const PendingDeletionRef& deletion : inputs->pending) {
    if (owners_.HasNewOwner(deletion->topic)) {
      ended_[deletion->topic_id()] = nullptr;
    } else if (cluster.state == State::kNotFound || cluster.state == State::kDeleting) {
      Leave(*deletion, "its Cluster was deleted.");
    } else if (cluster.state == State::kNotAllowed) {
      Leave(*deletion, "this namespace may not use spec.bootstrapServers.");
    } else if (clock_.WallTimeMs() >= deletion->delete_after_ms) {
      if (clock_.Now() >= next_attempt_) due.push_back(deletion);
    } else if (IsUnlisted(*deletion, *snapshot)) {
      unlisted.push_back(deletion);
    }
  }
  if (!unlisted.empty() && kafka != nullptr) co_await EndIfGone(kafka, std::move(unlisted));
  std::vector<TopicId> deleted;
  if (!due.empty()) {
    Status ready = co_await Confirm(inputs, &due);
    if (cluster.state != State::kReady || kafka == nullptr)
      ready.Update(UnavailableError("{} is not available. {}", cluster.name, cluster.message));
    if (cluster.paused) ready.Update(UnavailableError("{} is paused.", cluster.name));
    if (ready.ok()) {
      deleted = co_await Delete(kafka, due);
    } else {
      for (const PendingDeletionRef& deletion : due) Postpone(*deletion, Message(ready));
    }
    next_attempt_ = clock_.Now() + kSweepInterval;
  }
  if (ended_.empty()) co_return deleted;
  for (const auto& entry : ended_) postponed_.erase(entry.first);
  const Status written = co_await inputs->deletions->Write(inputs->pending.front()->ns(), ended_);
  if (!written.ok())
    log::Warning("operator", "Cannot end pending deletions: {}. Retrying.", Message(written));
  co_return deleted;
}

env::Task<void> DeletionSweeper::EndIfGone(KafkaClient* kafka, Deletions unlisted) {
  const auto described = co_await kafka->admin.DescribeTopics(TopicNames(unlisted));
  for (size_t i = 0; i < unlisted.size(); ++i) {
    const PendingDeletion& deletion = *unlisted[i];
    const auto& topic = described[i];
    const bool gone =
        topic.ok() ? ToString(topic->id) != deletion.topic_id() : absl::IsNotFound(topic.status());
    if (!gone) continue;
    ended_[deletion.topic_id()] = nullptr;
    events_.Normal(k8s::kTopics, deletion.topic.meta, "TopicDeleted", "Delete",
                   fmt::format("Topic {} was deleted outside the operator before its grace period ended.",
                               deletion.topic.KafkaName()));
  }
}

env::Task<Status> DeletionSweeper::Confirm(const TopicInputs* inputs, Deletions* due) {
  DeletionStore* const store = inputs->deletions;
  DOHLE_CO_ASSIGN_OR_RETURN(const bool scope_deleted,
                            co_await IsTornDown(&api_, k8s::kTopics, due->front()->ns()));
  if (scope_deleted) {
    for (const PendingDeletionRef& deletion : *due)
      Leave(*deletion, "its namespace or the CRD of Topics was deleted.");
    due->clear();
    co_return OkStatus();
  }
  // The informer's cache may lack a Topic that has just been applied again.
  Status unreadable;
  const auto spare = [&](const k8s::Json& object) {
    const StatusOr<TopicResource> topic = ReadTopicResource(object);
    if (!topic.ok()) return unreadable.Update(topic.status());
    std::erase_if(*due, [&](const PendingDeletionRef& deletion) {
      if (!MayHaveReturned(*topic, *deletion)) return false;
      Postpone(*deletion, fmt::format("the Topic {} may refer to it.", ToString(topic->meta.name)));
      return true;
    });
  };
  const std::string own_ns = due->front()->ns();
  // The cluster's Topics are not reconciled while these lists run, so list only the namespaces from which a
  // Topic can reach the Kafka cluster.
  std::vector<std::string> namespaces;
  for (const std::string& ns : store->watched()) {
    if (inputs->reaching.empty() || inputs->reaching.contains(ns)) {
      namespaces.push_back(ns);
    } else if (ns.empty()) {
      namespaces.assign(inputs->reaching.begin(), inputs->reaching.end());
    }
  }
  for (const std::string& ns : namespaces) {
    const k8s::ListOptions options{.ns = ns, .selector = inputs->rivals};
    const auto listed = co_await k8s::ListEach(&api_, k8s::kTopics, options, spare);
    // If the operator may not list the Topics of a namespace, it does not reconcile them, so they own no
    // topic.
    if (!ns.empty() && ns != own_ns && absl::IsPermissionDenied(listed.status())) continue;
    DOHLE_CO_RETURN_IF_ERROR(listed.status());
  }
  DOHLE_CO_RETURN_IF_ERROR(unreadable);
  // Reload the records. An administrator may have removed one, or the Topic may have been created and deleted
  // again, which starts a new grace period.
  store->Invalidate();
  DOHLE_CO_RETURN_IF_ERROR(co_await store->Load());
  std::erase_if(*due, [&](const PendingDeletionRef& deletion) {
    const std::string rival = inputs->ignored_rival ? inputs->ignored_rival(deletion->topic.KafkaName()) : "";
    if (!rival.empty()) {
      Postpone(*deletion, fmt::format("an ignored Topic in the namespace {} may refer to it.", rival));
      return true;
    }
    const PendingDeletionRef stored = store->Find(deletion->topic, deletion->topic_id());
    return stored == nullptr || stored->delete_after_ms != deletion->delete_after_ms;
  });
  co_return OkStatus();
}

env::Task<std::vector<TopicId>> DeletionSweeper::Delete(KafkaClient* kafka, Deletions due) {
  std::vector<TopicId> ids, deleted;
  if (due.empty()) co_return deleted;
  const auto described = co_await kafka->admin.DescribeTopics(TopicNames(due));
  Deletions deleting;
  for (size_t i = 0; i < due.size(); ++i) {
    const PendingDeletion& deletion = *due[i];
    const auto& topic = described[i];
    if (absl::IsNotFound(topic.status())) {
      ended_[deletion.topic_id()] = nullptr;
    } else if (!topic.ok()) {
      Postpone(deletion, Message(topic.status()));
    } else if (topic->internal || ToString(topic->id) != deletion.topic_id()) {
      Leave(deletion, "it is not the topic that this Topic managed.");
    } else if (!owners_.MayHaveNewOwner(deletion)) {  // A Topic may have arrived while Kafka was slow.
      ids.push_back(topic->id);
      deleting.push_back(due[i]);
    }
  }
  if (ids.empty() || !can_act_()) co_return deleted;
  const std::vector<Status> results = co_await kafka->admin.DeleteTopics(ids);
  for (size_t i = 0; i < ids.size(); ++i) {
    const PendingDeletion& deletion = *deleting[i];
    if (!results[i].ok()) {
      IsDeletionDisabled(results[i]) ? Leave(deletion, kDeletionIsDisabled)
                                     : Postpone(deletion, Message(results[i]));
      continue;
    }
    deleted.push_back(ids[i]);
    ended_[deletion.topic_id()] = nullptr;
    events_.Normal(
        k8s::kTopics, deletion.topic.meta, "TopicDeleted", "Delete",
        fmt::format("Deleted topic {}, because its grace period has ended.", deletion.topic.KafkaName()));
  }
  co_return deleted;
}

void DeletionSweeper::Leave(const PendingDeletion& deletion, std::string_view cause) {
  ended_[deletion.topic_id()] = nullptr;
  const std::string note = fmt::format("Did not delete topic {}: {}", deletion.topic.KafkaName(), cause);
  // A deleted namespace accepts no events.
  log::Info("operator", "Topic {}: {}", ToString(deletion.topic.meta.name), note);
  events_.Warning(k8s::kTopics, deletion.topic.meta, "TopicLeftBehind", "Delete", note);
}

void DeletionSweeper::Postpone(const PendingDeletion& deletion, std::string_view cause) {
  if (clock_.WallTimeMs() - deletion.delete_after_ms >= kMaxOverdueMs) return Leave(deletion, cause);
  if (!postponed_.insert(deletion.topic_id()).second) return;
  events_.Warning(k8s::kTopics, deletion.topic.meta, "TopicDeletionDelayed", "Delete",
                  fmt::format("Cannot delete topic {} yet: {}", deletion.topic.KafkaName(), cause));
}

}  // namespace dohle::reconcile
