// Implements `kafka-cluster.sh list-endpoints`.

#include <algorithm>

#include "cli/kafka_scripts/script_steps.h"
#include "lib/base/aligned_text.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/messages/describe_cluster_request.h"
#include "lib/kafka/messages/describe_cluster_response.h"

namespace dohle::cli {
namespace {

std::string EndpointsText(kafka::DescribeClusterResponse& response, bool controllers) {
  std::ranges::sort(response.brokers, {}, &kafka::DescribeClusterResponse::DescribeClusterBroker::broker_id);
  std::vector<TextRow> rows = {{"ID", "HOST", "PORT", "RACK", "STATE", "ENDPOINT_TYPE"}};
  for (const auto& node : response.brokers) {
    rows.push_back({std::to_string(node.broker_id), Printable(node.host.view()), std::to_string(node.port),
                    node.rack ? Printable(node.rack->view()) : "null", node.is_fenced ? "fenced" : "unfenced",
                    controllers ? "controller" : "broker"});
  }
  // A controller has no state.
  if (controllers) {
    for (TextRow& row : rows) row.erase(row.end() - 2);
  }
  return AlignedText(rows);
}

}  // namespace

Status ListEndpointsScript(const Invocation& invocation, Session& session) {
  constexpr int8_t kControllerEndpointType = 2;  // KIP-919
  const bool controllers = invocation.Has("--controllers");
  kafka::DescribeClusterRequest request;
  request.include_fenced_brokers = invocation.Has("--include-fenced-brokers");
  if (controllers) request.endpoint_type = kControllerEndpointType;
  if (controllers && request.include_fenced_brokers)
    return absl::InvalidArgumentError("--include-fenced-brokers needs --bootstrap-server.");
  return session.Retry([&]() -> Status {
    DOHLE_ASSIGN_OR_RETURN(
        auto response, session.Call<kafka::DescribeClusterResponse>(kafka::client::Route::Any(), request));
    DOHLE_RETURN_IF_ERROR(kafka::client::StatusFromKafka(response.message.error_code));
    return session.terminal().Write(EndpointsText(response.message, controllers));
  });
}

}  // namespace dohle::cli
