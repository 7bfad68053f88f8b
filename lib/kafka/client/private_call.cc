#include "lib/kafka/client/private_call.h"

#include <utility>

#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/messages/list_partition_reassignments_request.h"
#include "lib/kafka/messages/list_partition_reassignments_response.h"

namespace dohle::kafka::client {

env::Task<StatusOr<std::string>> CallPrivate(ClusterClient& cluster, PrivateApi api, std::string body) {
  ListPartitionReassignmentsRequest carrier;
  carrier.topics.emplace();
  carrier.private_request = FramePrivateRequest(api, std::move(body));
  const auto carried =
      co_await cluster.Call<ListPartitionReassignmentsResponse>(Route::Controller(), std::move(carrier));
  if (!carried.ok()) co_return carried.status();
  DOHLE_CO_RETURN_IF_ERROR(StatusFromKafka(carried->message.error_code));
  co_return PrivateResultOf(api, carried->message);
}

}  // namespace dohle::kafka::client
