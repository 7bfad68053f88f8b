// Builds the response to DescribeQuorum (KIP-595, KIP-836, KIP-853). The function is pure.
#pragma once

#include "broker/metadata/metadata_log.h"
#include "lib/kafka/messages/describe_quorum_request.h"
#include "lib/kafka/messages/describe_quorum_response.h"

namespace dohle::controller {

// Describes `quorum` as the node `self` sees it. The response has the error NOT_LEADER_OR_FOLLOWER unless
// that node is the leader. It borrows from `request`.
kafka::DescribeQuorumResponse DescribeQuorum(const metadata::QuorumDescription& quorum, NodeId self,
                                             const kafka::DescribeQuorumRequest& request);

}  // namespace dohle::controller
