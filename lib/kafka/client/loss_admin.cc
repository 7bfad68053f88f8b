#include "lib/kafka/client/loss_admin.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "lib/kafka/client/admin_requests.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/messages/describe_configs_request.h"
#include "lib/kafka/messages/describe_configs_response.h"
#include "lib/kafka/messages/incremental_alter_configs_request.h"
#include "lib/kafka/messages/incremental_alter_configs_response.h"
#include "lib/kafka/user_registry.h"

namespace dohle::kafka::client {

env::Task<StatusOr<std::vector<Loss>>> DescribeLosses(ClusterClient& client, Route route) {
  DescribeConfigsRequest request;
  request.resources.push_back({kUserRegistryResourceType, kLossesResourceName, std::nullopt});
  auto response = co_await client.Call<DescribeConfigsResponse>(std::move(route), std::move(request));
  if (!response.ok()) co_return response.status();
  if (response->message.results.size() != 1) co_return UnavailableError("the response has no result");
  const auto& result = response->message.results[0];
  if (ErrorFromCode(result.error_code) == ErrorCode::kInvalidRequest)
    co_return MakeStatus(StatusCode::kUnimplemented, "the broker does not record losses");
  DOHLE_CO_RETURN_IF_ERROR(StatusOfEntry(result));
  std::vector<Loss> losses;
  for (const auto& config : result.configs)
    losses.push_back(ParseLoss(View(config.value), config.name.view()));
  std::ranges::stable_sort(losses, {}, [](const Loss& loss) {
    return std::tuple(loss.topic.empty(), loss.topic.starts_with("__"), std::string_view(loss.topic),
                      loss.partition, loss.time_ms);
  });
  co_return losses;
}

env::Task<StatusOr<std::vector<Loss>>> DescribeLosses(ClusterClient& client) {
  Route route = Route::Any();
  StatusOr<std::vector<Loss>> losses = co_await DescribeLosses(client, route);
  if (!absl::IsUnimplemented(losses.status())) co_return losses;
  DOHLE_CO_ASSIGN_OR_RETURN(const ClusterView view, co_await client.View());
  Status failure;
  for (const BrokerAddress& broker : view.brokers) {
    route = Route::Broker(broker.id);
    losses = co_await DescribeLosses(client, route);
    if (losses.ok()) co_return losses;
    if (!absl::IsUnimplemented(losses.status())) failure.Update(losses.status());
  }
  if (!failure.ok()) co_return failure;
  co_return std::vector<Loss>();
}

env::Task<Status> AcknowledgeLosses(ClusterClient& client, std::vector<std::string> ids) {
  constexpr int8_t kSet = 0;  // AlterConfigOp.OpType
  IncrementalAlterConfigsRequest request;
  request.resources.push_back({kUserRegistryResourceType, kLossesResourceName, {}});
  for (const std::string& id : ids)
    request.resources[0].configs.push_back({id, kSet, Text(kAcknowledgeLoss)});
  auto response =
      co_await client.Call<IncrementalAlterConfigsResponse>(Route::Controller(), std::move(request));
  if (!response.ok()) co_return response.status();
  if (response->message.responses.size() != 1) co_return UnavailableError("the response has no result");
  co_return StatusOfEntry(response->message.responses[0]);
}

}  // namespace dohle::kafka::client
