#include "broker/server/fetch/fetch_authorization.h"

#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/replica_id.h"

namespace dohle::server {

kafka::ErrorCode CheckFollower(const RequestContext& context, const kafka::FetchRequest& request) {
  const bool allowed = ReplicaIdOf(request, context.api_version) < 0 ||
                       IsAllowed(context, AclOperation::kClusterAction, AclResource::Cluster());
  // Apache Kafka reports the error for topics here, although the permission concerns the cluster.
  return allowed ? kafka::ErrorCode::kNone : kafka::ErrorCode::kTopicAuthorizationFailed;
}

kafka::FetchResponse RefuseFollower(RequestContext& context, const kafka::FetchRequest& request,
                                    kafka::ErrorCode refusal) {
  kafka::FetchResponse response;
  using Topic = kafka::FetchRequest::FetchTopic;
  if (!AdmitEntries(context, CountPartitionEntries(request.topics, &Topic::topic, &Topic::partitions)))
    return response;
  // An incremental request may name no partition. The follower then retries with a full request.
  if (request.session_epoch > kInitialFetchEpoch) {
    response.error_code = Code(kafka::ErrorCode::kFetchSessionIdNotFound);
    return response;
  }
  FetchItem item;
  item.error = refusal;
  for (const Topic& topic : request.topics) {
    item.request.key.topic = topic.topic.view();
    item.request.key.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      item.request.key.partition = PartitionIndex(partition.partition);
      AddToResponse(item, /*read_committed=*/false, &response);
    }
  }
  return response;
}

env::Task<void> RefuseUnauthorizedItems(const RequestContext& context, const LocalPartitions& partitions,
                                        const kafka::FetchRequest& request, const FetchReader& reader,
                                        std::span<FetchItem> items) {
  const bool may_be_node =
      reader.follows() || ReplicaIdOf(request, context.api_version) == kafka::kDebuggingReplicaId;
  if (may_be_node && IsAllowedOnCluster(context, AclOperation::kClusterAction)) co_return;
  // A follower that has lost its permission must not read uncommitted records with READ alone.
  kafka::ErrorCode refusal = kafka::ErrorCode::kTopicAuthorizationFailed;
  const FetchPartitionKey* previous = nullptr;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (FetchItem& item : items) {
    if (slice.IsOver()) co_await slice.Pause();
    const FetchPartitionKey& key = item.request.key;
    const bool same_topic =
        previous != nullptr && previous->topic_id == key.topic_id && previous->topic == key.topic;
    previous = &key;
    if (!same_topic && !reader.follows()) {
      refusal =
          reader.uses_topic_ids
              ? partitions.AuthorizeTopicId(context, AclOperation::kRead, key.topic_id, item.partition.get())
              : Authorize(context, AclOperation::kRead, AclResource::Topic(key.topic));
    }
    // With the debugging replica id, this epoch asks for uncommitted records too.
    const bool wants_uncommitted = may_be_node && item.request.last_fetched_epoch != kNoLeaderEpoch;
    if (refusal == kafka::ErrorCode::kNone && !wants_uncommitted) continue;
    item.partition = nullptr;
    item.error = refusal == kafka::ErrorCode::kNone ? kafka::ErrorCode::kTopicAuthorizationFailed : refusal;
    item.fetched = {};
    item.read_from = kNoNode;
  }
}

}  // namespace dohle::server
