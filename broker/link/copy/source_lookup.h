// Asks the source for the leader of a partition, and for the extent of its log. The code runs on the client's executor.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "broker/link/copy/copy_state.h"
#include "lib/env/stop_signal.h"
#include "lib/link/source.h"

namespace dohle::link {

// One request for the leaders of some of the source's topics.
struct SourceLookup {
  std::set<std::string> topics;
  std::shared_ptr<kafka::client::ClusterClient> client;
  StatusOr<kafka::client::ClusterView> view;
  StatusOr<SourceListing> listing;
  env::StopSignal done;
};

// The result has no leader if `topic` lacks the partition.
SourcePartition LeaderIn(const SourceTopic& topic, const TopicPartition& name);

// Asks `leader` about a log that was copied up to `copied_end`. `compared_epoch` is the source's leader epoch in which
// both logs were last known to agree, or -1. An end below `copied_end` is returned only if no broker knows a later
// leader, and the topic still has its id. All errors are temporary.
env::Task<StatusOr<SourceLog>> DescribeSourceLog(const SourceLookup& lookup, const TopicPartition& name,
                                                 SourcePartition leader, Offset copied_end,
                                                 int32_t compared_epoch);

// Returns for each of `topics` whether its high watermark, according to `broker`, advances only with at least two
// in-sync replicas. A topic is left out after any error.
env::Task<std::map<std::string, bool>> TopicsThatNeedTwoReplicas(kafka::client::ClusterClient& client,
                                                                 NodeId broker, std::set<std::string> topics);

}  // namespace dohle::link
