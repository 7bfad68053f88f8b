// Reads committed batches from the replicas on other brokers, whether they lead or follow.
//
// It uses the Fetch request with Kafka's debugging replica id, which Apache Kafka serves as well. Such a
// fetch normally returns only records below the high watermark, and it does not affect the ISR.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "broker/replica/fetcher/fetch_plan.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/executor.h"
#include "lib/env/task.h"
#include "lib/env/transport.h"

namespace dohle::replica {

// The value of FetchRequest::reader_purpose for ReadFromLeader().
inline constexpr std::string_view kRebuildPurpose = "rebuild";

// A reader serves one attempt to repair a replica. It is used and destroyed on one executor.
class PeerReader {
 public:
  virtual ~PeerReader() = default;

  // Returns the batches of `peer`, starting with the one that contains `offset` or follows it. The last batch
  // may be cut off. Returns kDataLoss if the peer knows that its copy is corrupt or lost, kOutOfRange if the
  // offset lies outside its log, kNotFound if it has no committed batch there, and kUnavailable if it is
  // unknown what it has.
  //
  // Unless `epoch` is kNoLeaderEpoch, a peer whose log has that epoch up to `offset` also returns uncommitted
  // batches. Apache Kafka does not, and the result kOutOfRange then proves nothing. Such a read skips lost
  // segments, so a gap in its result is no evidence of compaction. It returns kNotFound for a lost offset only
  // if no batch follows.
  virtual env::Task<StatusOr<std::string>> Read(NodeId peer, TopicIdPartition partition, Offset offset,
                                                LeaderEpoch epoch) = 0;
  // Works like Read(), but `leader` responds only in `leader_epoch`, and treats the request like a consumer's.
  // It returns kUnavailable for records that it is repairing or must rebuild. A leader may pass an in-sync follower.
  virtual env::Task<StatusOr<std::string>> ReadFromLeader(NodeId leader,
                                                          [[maybe_unused]] LeaderEpoch leader_epoch,
                                                          TopicIdPartition partition, Offset offset) {
    return Read(leader, partition, offset, kNoLeaderEpoch);
  }
  // Returns the state of the log from which the last successful read has taken its batches.
  virtual storage::CompactionState last_compaction() const { return {}; }
};

struct PeerReaderOptions {
  NodeId node_id = kNoNode;      // This broker.
  uint64_t max_batch_bytes = 0;  // socket.request.max.bytes, which no batch can exceed.
  std::function<std::optional<env::Endpoint>(NodeId)> endpoint_of;
};

// Returns a reader that connects to the peers when it needs them. It does not try a peer again after its
// connection has failed. `transport` and `executor` must outlive the reader.
std::unique_ptr<PeerReader> MakePeerReader(PeerReaderOptions options, env::Transport& transport,
                                           env::Executor& executor);

}  // namespace dohle::replica
