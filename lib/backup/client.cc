#include "lib/backup/client.h"

#include <utility>

#include "lib/env/sleep.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/messages/list_partition_reassignments_request.h"
#include "lib/kafka/messages/list_partition_reassignments_response.h"
#include "lib/kafka/private_request.h"

namespace dohle::backup {
namespace {

constexpr absl::Duration kPendingInterval = absl::Milliseconds(100);
constexpr int kMaxPendingResponses = 100;

bool HasResult(const Response& response, Operation operation) {
  switch (operation) {
    case Operation::kStatus:
      return response.status.has_value();
    case Operation::kList:
      return true;
    case Operation::kVerify:
      return response.verification.has_value();
    case Operation::kPlanTopic:
      return response.plan && response.plan->topics.size() == 1;
    case Operation::kRestoreTopic:
      return response.restore.has_value();
  }
  return false;
}

env::Task<StatusOr<Response>> CallOnce(kafka::client::ClusterClient& cluster, const Request& request) {
  kafka::ListPartitionReassignmentsRequest carrier;
  carrier.topics.emplace();
  carrier.private_request = kafka::FramePrivateRequest(kafka::PrivateApi::kBackup, EncodeRequest(request));
  const auto carried = co_await cluster.Call<kafka::ListPartitionReassignmentsResponse>(
      kafka::client::Route::Controller(), std::move(carrier));
  if (!carried.ok()) co_return carried.status();
  DOHLE_CO_RETURN_IF_ERROR(kafka::client::StatusFromKafka(carried->message.error_code));
  DOHLE_CO_ASSIGN_OR_RETURN(const std::string body,
                            kafka::PrivateResultOf(kafka::PrivateApi::kBackup, carried->message));
  StatusOr<Response> response = ParseResponse(body);
  if (response.ok() && !response->pending && !HasResult(*response, request.operation))
    co_return MakeStatus(StatusCode::kInternal, "The controller's response about the backup is incomplete.");
  co_return response;
}

}  // namespace

env::Task<StatusOr<Response>> Call(kafka::client::ClusterClient& cluster, Request request) {
  for (int i = 0; i < kMaxPendingResponses; ++i) {
    StatusOr<Response> response = co_await CallOnce(cluster, request);
    if (!response.ok() || !response->pending) co_return response;
    co_await env::Sleep(kPendingInterval);
  }
  co_return MakeStatus(StatusCode::kUnavailable, ErrorCause::kStillReading, "{}", kStillReading);
}

}  // namespace dohle::backup
