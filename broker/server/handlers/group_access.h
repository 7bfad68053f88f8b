// The checks that the handlers of all kinds of group have in common. The functions must be called on
// the executor of the request, and their arguments must outlive the results.
#pragma once

#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "broker/coordinator/state/group_limits.h"
#include "broker/coordinator/state/request_origin.h"
#include "broker/metadata/publisher.h"
#include "broker/server/api/api_table.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/api/response_charge.h"
#include "lib/base/string_map.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/internal_topics.h"

namespace dohle::server {

// Returns a filter that accepts the names of the resources on which the client may perform `operation`.
inline coordinator::TopicFilter NamesAllowing(const RequestContext& context, AclOperation operation,
                                              kafka::AclResourceType type = kafka::AclResourceType::kTopic,
                                              Audit audit = Audit::kAlways) {
  if (context.authorizer == nullptr) return nullptr;
  return [&context, operation, type, audit](std::string_view name) {
    return IsAllowed(context, operation, {type, name}, audit);
  };
}

// Returns the groups on which the client may perform `operation`, and appends one error entry for each other
// group to `refused`. A list that is too long is returned unchanged, because the coordinator rejects it.
template <typename Result>
std::vector<std::string_view> PermittedGroups(const RequestContext& context, AclOperation operation,
                                              const std::vector<kafka::Text>& requested,
                                              std::vector<Result>* refused) {
  std::vector<std::string_view> names(requested.begin(), requested.end());
  if (context.authorizer == nullptr || names.size() > coordinator::kMaxGroupRequestElements) return names;
  absl::flat_hash_set<std::string_view, StringHash> reported;
  std::erase_if(names, [&](std::string_view name) {
    if (IsAllowed(context, operation, AclResource::Group(name))) return false;
    if (!reported.insert(name).second) return true;
    Result& result = refused->emplace_back();
    result.group_id = name;
    result.error_code = Code(kafka::ErrorCode::kGroupAuthorizationFailed);
    return true;
  });
  return names;
}

// Returns the error for the first topic that the client may not describe, or kNone.
inline env::Task<kafka::ErrorCode> AuthorizeSubscription(RequestContext& context,
                                                         const std::vector<kafka::Text>& topics) {
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const kafka::Text& topic : topics) {
    if (slice.IsOver()) co_await slice.Pause();
    const kafka::ErrorCode refusal = Authorize(context, AclOperation::kDescribe, AclResource::Topic(topic));
    if (refusal != kafka::ErrorCode::kNone) co_return refusal;
  }
  co_return kafka::ErrorCode::kNone;
}

// Returns the partitions of `topic` that the current metadata assigns to this broker. It leads some of them without
// having loaded them, for example while it waits for their records from the bucket.
inline coordinator::LedPartitions PartitionsLedBy(NodeId self, std::string_view topic,
                                                  const metadata::MetadataCache& cache) {
  return [self, topic, image = cache.Current()](PartitionIndex index) {
    const metadata::PartitionRegistration* partition = image->topics.Partition(topic, index);
    return partition != nullptr && partition->leader == self;
  };
}

// Makes a member join again if its group no longer exists, for example after a loss or a deletion of
// __consumer_offsets. GROUP_ID_NOT_FOUND is fatal for clients, so the loss would otherwise stop the application until
// it is restarted.
inline void RejoinIfGroupWasLost(int32_t member_epoch, int16_t* error_code) {
  if (member_epoch > 0 && *error_code == Code(kafka::ErrorCode::kGroupIdNotFound))
    *error_code = Code(kafka::ErrorCode::kUnknownMemberId);
}

// Serves a request that describes consumer, share or streams groups. Unless `enabled` is true, each group gets
// UNSUPPORTED_VERSION. `describe(group_ids, may_hold)` calls the coordinator. A group is replaced with an error if
// `may_reveal(group, index)` is false for the index of one of its members, because that member has a topic that the
// client may not describe.
template <typename Response, typename Request, typename Describe, typename MayReveal>
env::Task<Response> DescribePermittedGroups(RequestContext& context, const Request& request, bool enabled,
                                            Describe describe, MayReveal may_reveal) {
  using Described = Response::DescribedGroup;
  Response response;
  if (!AdmitEntries(context, request.group_ids.size())) co_return response;
  if (!enabled) {
    for (const kafka::Text& id : request.group_ids)
      response.groups.push_back({.error_code = Code(kafka::ErrorCode::kUnsupportedVersion), .group_id = id});
    co_return response;
  }
  std::vector<Described> refused;
  std::vector<std::string_view> names =
      PermittedGroups(context, AclOperation::kDescribe, request.group_ids, &refused);
  ResponseCharge charge(context);
  const coordinator::ResponseGate may_hold = [&charge](size_t bytes) { return charge.GrowTo(bytes); };
  response = co_await describe(std::move(names), may_hold);
  env::TimeSlice slice;
  for (Described& group : response.groups) {
    for (size_t i = 0; context.authorizer != nullptr && i < group.members.size(); ++i) {
      if (slice.IsOver()) co_await slice.Pause();
      if (may_reveal(group, i)) continue;
      Described hidden;
      hidden.group_id = std::move(group.group_id);
      hidden.error_code = Code(kafka::ErrorCode::kTopicAuthorizationFailed);
      hidden.error_message =
          "The group has described topic(s) that the client is not authorized to describe.";
      group = std::move(hidden);
    }
    if (request.include_authorized_operations && group.error_code == 0)
      group.authorized_operations = AuthorizedOperations(context, AclResource::Group(group.group_id));
  }
  response.groups.insert(response.groups.begin(), refused.begin(), refused.end());
  co_return response;
}

}  // namespace dohle::server
