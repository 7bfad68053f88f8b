#include "lib/kafka/client/loss_admin.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "lib/kafka/client/config_requests.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/security_admin.h"
#include "lib/kafka/user_registry.h"

namespace dohle::kafka::client {

env::Task<StatusOr<std::vector<Loss>>> DescribeLosses(ClusterClient& client, Route route) {
  SecurityAdmin admin(client, std::move(route));
  std::vector<std::string> all_keys;
  const auto entries = co_await admin.DescribeRegistry(std::string(kLossesResourceName), std::move(all_keys));
  if (!entries.ok()) co_return entries.status();
  std::vector<Loss> losses;
  for (const auto& [id, text] : *entries) losses.push_back(ParseLoss(text, id));
  std::ranges::stable_sort(losses, {}, [](const Loss& loss) {
    return std::tuple(loss.topic.empty(), loss.topic.starts_with("__"), std::string_view(loss.topic),
                      loss.partition, loss.time_ms);
  });
  co_return losses;
}

env::Task<StatusOr<std::vector<Loss>>> DescribeLosses(ClusterClient& client) {
  Route route = Route::Any();
  StatusOr<std::vector<Loss>> losses = co_await DescribeLosses(client, route);
  const auto is_apache = [](const Status& status) {
    return KafkaError(status) == ErrorCode::kInvalidRequest;
  };
  if (!is_apache(losses.status())) co_return losses;
  DOHLE_CO_ASSIGN_OR_RETURN(const ClusterView view, co_await client.View());
  Status failure;
  for (const BrokerAddress& broker : view.brokers) {
    route = Route::Broker(broker.id);
    losses = co_await DescribeLosses(client, route);
    if (losses.ok()) co_return losses;
    if (!is_apache(losses.status())) failure.Update(losses.status());
  }
  if (!failure.ok()) co_return failure;
  co_return std::vector<Loss>();
}

env::Task<Status> AcknowledgeLosses(ClusterClient& client, std::vector<std::string> ids) {
  ConfigAlteration losses{kUserRegistryResourceType, std::string(kLossesResourceName)};
  for (const std::string& id : ids) losses.changes.emplace_back(id, std::string(kAcknowledgeLoss));
  return AlterOneResource(client, Route::Controller(), std::move(losses));
}

}  // namespace dohle::kafka::client
