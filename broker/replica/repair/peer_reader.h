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
  // may be cut off. The errors are:
  // - kDataLoss if the peer knows that its copy is corrupt or lost.
  // - kOutOfRange if the offset lies outside the peer's log.
  // - kNotFound if the peer has no committed batch at the offset.
  // - kUnavailable if it cannot be determined now what the peer has.
  //
  // If `epoch` is not kNoLeaderEpoch, the read differs in two ways:
  // - A Dohle peer whose log has that epoch up to `offset` also returns uncommitted batches. Apache Kafka
  //   does not, so kOutOfRange does not prove that the peer has no copy.
  // - The read skips lost segments, so a gap in the result need not come from compaction. For a lost offset,
  //   it returns kNotFound only if no batch follows.
  virtual env::Task<StatusOr<std::string>> Read(NodeId peer, TopicIdPartition partition, Offset offset,
                                                LeaderEpoch epoch) = 0;
  // Reads batches for the rebuild of a compacted replica. It works like Read(), but the broker `leader`
  // responds only in `leader_epoch`, and treats the request like a consumer's. Returns kUnavailable for
  // records that this source is repairing or must rebuild itself. If the calling broker is the leader, it may
  // pass an in-sync follower as `leader`.
  virtual env::Task<StatusOr<std::string>> ReadFromLeader(NodeId leader,
                                                          [[maybe_unused]] LeaderEpoch leader_epoch,
                                                          TopicIdPartition partition, Offset offset) {
    return Read(leader, partition, offset, kNoLeaderEpoch);
  }
  // Returns the compaction state that the peer has sent with the batches of the last successful read.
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
