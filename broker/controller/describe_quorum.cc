#include "broker/controller/describe_quorum.h"

#include "broker/controller/request_limits.h"

namespace dohle::controller {

kafka::DescribeQuorumResponse DescribeQuorum(const metadata::QuorumDescription& quorum, NodeId self,
                                             const kafka::DescribeQuorumRequest& request) {
  using Response = kafka::DescribeQuorumResponse;
  Response response;
  if (CountElements(request) > kMaxRequestElements) {
    SetError(ApiError(ErrorCode::kInvalidRequest, "The request has too many partitions."), &response);
    return response;
  }
  // As in Apache Kafka, the quorum is described only if the request names nothing else.
  const bool single = request.topics.size() == 1 && request.topics[0].partitions.size() == 1;
  bool known = true;
  const auto add = [](const raft::ReplicaProgress& progress, std::vector<Response::ReplicaState>* replicas) {
    Response::ReplicaState& replica = replicas->emplace_back();
    replica.replica_id = progress.key.id.value();
    replica.replica_directory_id = progress.key.directory_id;
    replica.log_end_offset = progress.log_end_offset.value_or(kNoOffset).value();
    replica.last_fetch_timestamp = progress.last_fetch_ms;
    replica.last_caught_up_timestamp = progress.last_caught_up_ms;
  };
  for (const auto& topic : request.topics) {
    auto& described = response.topics.emplace_back();
    described.topic_name = topic.topic_name;
    for (const auto& wanted : topic.partitions) {
      auto& partition = described.partitions.emplace_back();
      partition.partition_index = wanted.partition_index;
      const bool exists =
          single && topic.topic_name.view() == "__cluster_metadata" && wanted.partition_index == 0;
      // Only the leader knows the progress of the replicas.
      if (!exists || quorum.leader_id != self) {
        SetError(ApiError(exists ? ErrorCode::kNotLeaderOrFollower : ErrorCode::kUnknownTopicOrPartition),
                 &partition);
        known = false;
        continue;
      }
      partition.leader_id = quorum.leader_id.value();
      partition.leader_epoch = quorum.leader_epoch.value();
      partition.high_watermark = quorum.high_watermark.value();
      for (const auto& voter : quorum.voters) add(voter, &partition.current_voters);
      for (const auto& observer : quorum.observers) add(observer, &partition.observers);
    }
  }
  DOHLE_CHECK(response.topics.size() == request.topics.size());
  if (!known) return response;
  for (const raft::Voter& voter : quorum.voter_set.voters) {
    auto& node = response.nodes.emplace_back();
    node.node_id = voter.key.id.value();
    for (const raft::VoterEndpoint& endpoint : voter.endpoints) {
      node.listeners.push_back(
          {.name = std::string(endpoint.name), .host = std::string(endpoint.host), .port = endpoint.port});
    }
  }
  return response;
}

}  // namespace dohle::controller
