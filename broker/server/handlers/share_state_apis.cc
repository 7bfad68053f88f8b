#include "broker/server/handlers/share_state_apis.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/coordinator/share_state/share_state_records.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "lib/env/for_each_bounded.h"
#include "lib/kafka/messages/delete_share_group_state_request.h"
#include "lib/kafka/messages/delete_share_group_state_response.h"
#include "lib/kafka/messages/initialize_share_group_state_request.h"
#include "lib/kafka/messages/initialize_share_group_state_response.h"
#include "lib/kafka/messages/read_share_group_state_request.h"
#include "lib/kafka/messages/read_share_group_state_response.h"
#include "lib/kafka/messages/read_share_group_state_summary_request.h"
#include "lib/kafka/messages/read_share_group_state_summary_response.h"
#include "lib/kafka/messages/write_share_group_state_request.h"
#include "lib/kafka/messages/write_share_group_state_response.h"

namespace dohle::server {
namespace {

using coordinator::ShareCoordinator;
using coordinator::ShareStateCall;
using kafka::ErrorCode;

constexpr size_t kMaxConcurrentStateCalls = 500;

// Each partition copies and hashes the group id, so a long id makes it count several times.
template <typename Request>
size_t CountStateEntries(const Request& request) {
  size_t partitions = 0;
  for (const auto& topic : request.topics) partitions += std::max<size_t>(1, topic.partitions.size());
  return partitions * (1 + request.group_id.size() / 250);
}

// Returns a response with one successful result for each partition of `request`.
template <typename Request, typename Response>
Response MirrorStateRequest(const Request& request) {
  Response response;
  for (const auto& topic : request.topics) {
    auto& result = response.results.emplace_back();
    result.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions)
      result.partitions.emplace_back().partition = partition.partition;
  }
  return response;
}

template <typename Request, typename Response>
Response RefuseStateRequest(RequestContext& context, const Request& request, ErrorCode refusal) {
  if (!AdmitEntries(context, CountStateEntries(request))) return {};
  Response response = MirrorStateRequest<Request, Response>(request);
  for (auto& topic : response.results) {
    for (auto& partition : topic.partitions) SetRefusal(refusal, &partition);
  }
  return response;
}

template <typename Result>
env::Task<void> ExecuteStateCall(ShareCoordinator& shares, ShareStateCall call, Result& result) {
  share::PersisterResult outcome = co_await shares.Execute(shares.PartitionFor(call.key), call);
  result.error_code = Code(outcome.error);
  if (!outcome.message.empty()) result.error_message = kafka::Text(std::move(outcome.message));
  if (outcome.error == ErrorCode::kNone) coordinator::CopyStateTo(outcome.state, &result);
}

// Apache Kafka's leaders put several writes of one partition into a request, and apply the first result for that
// partition to all of them. If one of these writes has failed, all results must therefore report that.
template <typename Response>
void SpreadStateErrors(Response& response) {
  absl::flat_hash_map<std::pair<TopicId, int32_t>, int16_t> errors;
  for (const auto& topic : response.results) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != 0)
        errors.try_emplace({topic.topic_id, partition.partition}, partition.error_code);
    }
  }
  if (errors.empty()) return;
  for (auto& topic : response.results) {
    for (auto& partition : topic.partitions) {
      const auto found = errors.find(std::pair(topic.topic_id, partition.partition));
      if (partition.error_code == 0 && found != errors.end()) partition.error_code = found->second;
    }
  }
}

template <typename Request, typename Response>
env::Task<Response> HandleStateRequest(RequestContext& context, const Request& request,
                                       ShareCoordinator& shares, ShareStateCall::Kind kind) {
  // Apache Kafka sends an empty response to such a request.
  const bool has_empty_topic =
      std::ranges::any_of(request.topics, [](const auto& topic) { return topic.partitions.empty(); });
  if (request.group_id.empty() || has_empty_topic) co_return Response();
  if (!AdmitEntries(context, CountStateEntries(request))) co_return Response();
  // The epochs order the calls that must not overtake each other.
  context.AllowNext();
  Response response = MirrorStateRequest<Request, Response>(request);
  // ForEachBounded() starts the calls in order, so `topic` and `index` can follow them.
  size_t count = 0, topic = 0, index = 0;
  for (const auto& requested : request.topics) count += requested.partitions.size();
  const auto execute_next = [&](size_t) {
    for (; index == request.topics[topic].partitions.size(); index = 0) ++topic;
    const auto& partition = request.topics[topic].partitions[index];
    ShareStateCall call{kind,
                        {std::string(request.group_id.view()), request.topics[topic].topic_id,
                         PartitionIndex(partition.partition)},
                        coordinator::StateIn(partition)};
    return ExecuteStateCall(shares, std::move(call), response.results[topic].partitions[index++]);
  };
  if (count == 1) {
    co_await execute_next(0);
  } else {
    co_await env::ForEachBounded(count, kMaxConcurrentStateCalls, execute_next);
    SpreadStateErrors(response);
  }
  co_return response;
}

template <typename Request, typename Response>
void AddStateApi(ApiTable& table, kafka::VersionRange versions, ShareCoordinator& shares,
                 ShareStateCall::Kind kind) {
  table.Add(Route::kLocal, versions,
            {OnCluster(AclOperation::kClusterAction), &RefuseStateRequest<Request, Response>},
            &HandleStateRequest<Request, Response>, shares, kind);
}

}  // namespace

void AddShareStateApis(ApiTable& table, ShareCoordinator& shares) {
  using enum ShareStateCall::Kind;
  AddStateApi<kafka::InitializeShareGroupStateRequest, kafka::InitializeShareGroupStateResponse>(
      table, {0, 0}, shares, kInitialize);
  AddStateApi<kafka::ReadShareGroupStateRequest, kafka::ReadShareGroupStateResponse>(table, {0, 0}, shares,
                                                                                     kRead);
  AddStateApi<kafka::WriteShareGroupStateRequest, kafka::WriteShareGroupStateResponse>(table, {0, 1}, shares,
                                                                                       kWrite);
  AddStateApi<kafka::DeleteShareGroupStateRequest, kafka::DeleteShareGroupStateResponse>(table, {0, 0},
                                                                                         shares, kDelete);
  AddStateApi<kafka::ReadShareGroupStateSummaryRequest, kafka::ReadShareGroupStateSummaryResponse>(
      table, {0, 1}, shares, kSummary);
}

}  // namespace dohle::server
