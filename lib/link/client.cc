#include "lib/link/client.h"

#include <utility>

#include "lib/kafka/client/private_call.h"

namespace dohle::link {

env::Task<StatusOr<LinkStatus>> Call(kafka::client::ClusterClient& cluster, Request request) {
  DOHLE_CO_ASSIGN_OR_RETURN(const std::string body, co_await kafka::client::CallPrivate(
                                                        cluster, kafka::PrivateApi::kLink, Encode(request)));
  if (std::optional<LinkStatus> status = Parse<LinkStatus>(body)) co_return *std::move(status);
  co_return MakeStatus(StatusCode::kInternal, "The controller's response about the link is malformed.");
}

}  // namespace dohle::link
