#include "operator/reconcile/controllers/topic/topic_restore.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/backup/client.h"
#include "lib/kafka/restore_properties.h"
#include "operator/api/object_storage_fields.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/common/ownership/attachment.h"
#include "operator/reconcile/decide/tiering/object_storage_report.h"

namespace dohle::reconcile {
namespace {

constexpr absl::Duration kTopicRestorePoll = absl::Seconds(1);

backup::Request PlanRequestOf(const TopicResource& resource) {
  const api::TopicRestore& spec = *resource.spec.restore;
  const std::string& source = spec.topic_name.empty() ? resource.KafkaName() : spec.topic_name;
  return {.operation = backup::Operation::kPlanTopic,
          .time_ms = api::RestoreTimeMs(spec.time).value_or(-1),
          .allow_partial = spec.allow_partial,
          .topic = source,
          .target_topic = resource.KafkaName(),
          .group_offsets = spec.group_offsets,
          .attachment_keys = {kTopicAttachments + source}};
}

bool IsBeingRestored(const kafka::client::TopicConfigs& configs) {
  return configs.contains(std::string(kafka::kRestoreSourceProperty));
}

const backup::RestoreProgress* RestoreOf(const TopicInput& input, const ObservedCluster& observed) {
  const auto found = observed.restores.find(input.resource->KafkaName());
  return found == observed.restores.end() ? nullptr : &found->second;
}

api::RestoreStatus RestoreStatusOf(const backup::TopicRestore& origin, bool complete) {
  api::RestoreStatus status{complete, origin.point, origin.time_ms / 1000 * 1000};
  if (!origin.stale_partitions.empty())
    status.omissions.push_back(
        StatusText(fmt::format("The partitions {} lack their latest records.", origin.stale_partitions)));
  if (!origin.stale_offsets_partitions.empty())
    status.omissions.push_back("Some groups lack their latest offsets.");
  for (const std::string& sentence : backup::DescribeDamage(origin.source_topic, origin))
    status.omissions.push_back(StatusText(sentence));
  if (status.omissions.size() > api::kMaxListedOmissions) {
    status.omissions.resize(api::kMaxListedOmissions);
    status.omissions.back() = "Further omissions are not listed.";
  }
  return status;
}

bool IsRestoreDelayed(const Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) || absl::IsCancelled(status);
}

// Returns the restore point that `request` selects. Fails unless the namespace of `resource` owned the topic
// at that point.
env::Task<StatusOr<int64_t>> SelectOwnPoint(KafkaClient* kafka, const TopicResource* resource,
                                            backup::Request request) {
  StatusOr<backup::Response> response = co_await backup::Call(kafka->client, request);
  const Status result = response.status();
  // An error about incomplete partitions would reveal to another tenant that the topic exists. Before
  // returning it, repeat the request with allow_partial to learn who owned the topic.
  if (!result.ok() && !IsRestoreDelayed(result) && !absl::IsNotFound(result)) {
    request.allow_partial = true;
    response = co_await backup::Call(kafka->client, request);
  }
  if (response.ok() ? !MayRestore(*resource, *response->plan) : absl::IsNotFound(response.status())) {
    co_return FailedPreconditionError(
        "This namespace had no topic {} at the restore point. Correct spec.restore.topicName, or set "
        "spec.restore.time to a time at which the topic existed.",
        request.topic);
  }
  if (!response.ok()) co_return response.status();
  if (!result.ok()) co_return result;
  co_return response->plan->point;
}

// A user can set spec.restore.allowPartial after a restore has started. In that case, this function returns
// the request that lets the running restore of `candidate` skip damaged objects.
std::optional<backup::Request> LaterConsentOf(const TopicCandidate& candidate,
                                              const ObservedCluster& observed) {
  const TopicResource& resource = *candidate.resource;
  const auto found = observed.restores.find(resource.KafkaName());
  if (found == observed.restores.end() || found->second.complete || !candidate.owns_topic() ||
      resource.meta.deleting() || !resource.spec.restore || !resource.spec.restore->allow_partial ||
      !resource.status.restore)
    return std::nullopt;
  const backup::TopicRestore& origin = found->second.origin;
  backup::Request request = PlanRequestOf(resource);
  if (origin.allow_partial || origin.with_cluster || origin.bucket || origin.source_topic != request.topic ||
      origin.point != resource.status.restore->point)
    return std::nullopt;
  request.operation = backup::Operation::kRestoreTopic;
  request.point = origin.point;
  return request;
}

}  // namespace

bool MayRestore(const TopicResource& resource, const backup::Plan& plan) {
  const std::string source = PlanRequestOf(resource).topic;
  const auto topic = std::ranges::find(plan.topics, source, &backup::PlannedTopic::name);
  if (topic == plan.topics.end()) return false;
  const auto found = plan.attachments.find(kTopicAttachments + source);
  const AttachedResource owner =
      AttachedResource::Parse(found == plan.attachments.end() ? "" : found->second);
  // The attachment may describe an earlier topic of the same name.
  return owner.ns.empty() ? resource.spec.cluster.has_value()
                          : owner.ns == resource.meta.name.ns && owner.mark == ToString(topic->id);
}

env::Task<void> StartTopicRestore(KafkaClient* kafka, const ObservedCluster* observed, TopicChange* change) {
  TopicDecision& decision = change->decision;
  backup::Request request = PlanRequestOf(*change->input.resource);
  const StatusOr<int64_t> point = co_await SelectOwnPoint(kafka, change->input.resource, request);
  StatusOr<backup::Response> response;
  if (point.ok()) {
    request.operation = backup::Operation::kRestoreTopic;
    request.point = *point;
    response = co_await backup::Call(kafka->client, request);
  } else {
    response = point.status();
  }
  decision.events.clear();
  if (response.ok()) {
    // The next pass finds the topic and its id.
    decision.status.restore = RestoreStatusOf(response->restore->origin, false);
    decision.requeue_after = kTopicRestorePoll;
    decision.Inform("RestoreStarted", "Restoring topic {} as of {}.", request.topic,
                    k8s::FormatTime(decision.status.restore->point_time_ms));
    co_return SetReady(decision, change->input, *observed, false, kReasonRestoring,
                       "The topic is being restored.");
  }
  change->failure = response.status();
  change->reported = true;
  const std::string cause = StatusText(InTermsOfSpec(std::string(Message(change->failure))));
  if (IsRestoreDelayed(change->failure)) {
    SetReady(decision, change->input, *observed, false, kReasonRestoring,
             "The restore has not started yet: " + cause);
  } else {
    ReportNotReady(decision, change->input, *observed, kReasonRestoreFailed, AsSentence(cause));
  }
}

env::Task<void> ObserveTopicRestores(KafkaClient* kafka, const std::vector<TopicCandidate>* candidates,
                                     TopicSnapshot* snapshot) {
  std::vector<std::string> names;
  for (const TopicCandidate& candidate : *candidates) {
    const auto found = snapshot->configs.find(candidate.resource->KafkaName());
    if (found != snapshot->configs.end() &&
        (candidate.resource->spec.restore || IsBeingRestored(found->second)))
      names.push_back(found->first);
  }
  if (names.empty()) co_return;
  const backup::Request request;
  const StatusOr<backup::Response> response = co_await backup::Call(kafka->client, request);
  if (response.ok()) {
    for (const backup::RestoreProgress& progress : response->status->restores)
      snapshot->observed.restores[progress.topic] = progress;
  } else if (IsRestoreDelayed(response.status())) {
    for (const std::string& name : names) snapshot->configs.erase(name);
  }
  for (const TopicCandidate& candidate : *candidates) {
    // The result is ignored. If the request fails, the restore keeps reporting its error, and a later pass
    // sends the request again.
    if (const std::optional<backup::Request> consent = LaterConsentOf(candidate, snapshot->observed))
      (void)co_await backup::Call(kafka->client, *consent);
  }
}

bool ContradictsRestore(const TopicInput& input, const ObservedCluster& observed) {
  if (!input.resource->spec.restore || input.configs == nullptr) return false;
  const backup::RestoreProgress* restore = RestoreOf(input, observed);
  // If the whole Cluster was restored, the topic's origin names that restore instead of the one in
  // spec.restore. Compare the topic id with the annotation that the Cluster's restore has put on the Topic.
  if (restore != nullptr && restore->origin.with_cluster)
    return input.resource->annotated_id != ToString(input.topic->id);
  // The restore may be missing only because the Topic's credentials have lost the permission to describe it,
  // so rely on the stored status.
  if (restore == nullptr)
    return !input.status->restore || input.status->topic_id != ToString(input.topic->id);
  const backup::Request request = PlanRequestOf(*input.resource);
  return restore->origin.source_topic != request.topic ||
         restore->origin.requested_time_ms != request.time_ms;
}

void RefuseRestore(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed) {
  ReportNotReady(decision, input, observed, kReasonAdoptionRefused,
                 fmt::format("Topic {} already exists, and a restore never overwrites a topic. Restore it "
                             "under another name, or remove spec.restore to use the existing topic.",
                             input.resource->KafkaName()));
}

bool ReportTopicRestore(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed) {
  if (input.configs == nullptr) return false;
  const std::string& name = input.resource->KafkaName();
  const bool restoring = IsBeingRestored(*input.configs);
  const backup::RestoreProgress* progress = RestoreOf(input, observed);
  if (!input.resource->spec.restore) {
    decision.status.restore.reset();
  } else if (progress != nullptr && !progress->origin.with_cluster) {
    const backup::TopicRestore* origin = &progress->origin;
    decision.status.restore = RestoreStatusOf(*origin, !restoring);
    if (!restoring && input.status->restore && !input.status->restore->complete) {
      decision.events.push_back(
          {origin->partial(), origin->partial() ? "PartiallyRestored" : "RestoreComplete",
           fmt::format("Restored topic {} as of {}.", name, k8s::FormatTime(origin->time_ms))});
    }
  }
  if (!restoring) return false;
  decision.requeue_after = kTopicRestorePoll;
  std::string message = "The topic is being restored.";
  if (progress != nullptr) {
    if (!progress->error.empty()) {
      ReportNotReady(decision, input, observed, kReasonRestoreFailed,
                     AsSentence(StatusText(InTermsOfSpec(progress->error))));
      return true;
    }
    message += fmt::format(" {} of {} partitions are complete.", progress->complete_partitions,
                           progress->partitions);
  }
  SetReady(decision, input, observed, false, kReasonRestoring, std::move(message));
  return true;
}

}  // namespace dohle::reconcile
