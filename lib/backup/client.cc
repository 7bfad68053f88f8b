#include "lib/backup/client.h"

#include <utility>

#include "lib/env/sleep.h"
#include "lib/kafka/client/private_call.h"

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
  DOHLE_CO_ASSIGN_OR_RETURN(
      const std::string body,
      co_await kafka::client::CallPrivate(cluster, kafka::PrivateApi::kBackup, Encode(request)));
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
