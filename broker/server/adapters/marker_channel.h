// MarkerChannel takes the markers of this broker's transaction coordinator to the partition leaders. It writes
// those for this broker's own partitions with a function call, and sends the others in WriteTxnMarkers requests.
//
// It keeps up to four connections to each broker, with one request in flight on each, so a partition that is slow
// to replicate does not delay all other transactions. The markers that arrive while all connections are busy
// share the next request. The connections belong to the first executor. Stop() and DisconnectFencedBrokers() must
// be called there, and the other methods may be called on any executor.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "broker/coordinator/transaction/marker_sender.h"
#include "broker/metadata/publisher.h"
#include "lib/env/env.h"
#include "lib/env/one_shot.h"
#include "lib/kafka/client/batch_queue.h"

namespace dohle::server {

class MarkerChannel : public coordinator::MarkerTransport {
 public:
  struct Options {
    NodeId node_id;
    std::string listener;  // The value of inter.broker.listener.name.
    absl::Duration request_timeout;
    // Writes a marker to a partition that this broker leads, and returns the result once it is replicated.
    std::function<env::Task<kafka::ErrorCode>(std::string_view topic, PartitionIndex,
                                              kafka::TransactionMarker)>
        write_locally;
  };

  // `env` and `metadata` must outlive this object.
  MarkerChannel(Options options, env::Env& env, const metadata::MetadataCache& metadata);

  std::optional<NodeId> LeaderOf(std::string_view topic, PartitionIndex partition) const override;
  env::Task<void> Write(const coordinator::MarkerJob& job,
                        std::span<coordinator::MarkerTarget> targets) override;

  // Fails the requests to brokers that are fenced in `image`. Their markers then go to the new leaders, instead of
  // waiting for the request timeout.
  void DisconnectFencedBrokers(const metadata::MetadataImage& image);
  // Fails all remote writes from now on, and waits until no task uses this object.
  env::Task<void> Stop();

 private:
  // A call of Write() that waits for a remote broker.
  struct QueuedMarker {
    const coordinator::MarkerJob* job;
    std::span<coordinator::MarkerTarget> targets;
    std::shared_ptr<env::OneShot<bool>> done;
    void Fail() const { done->Set(true); }
  };

  env::Task<void> WriteLocally(const coordinator::MarkerJob& job, coordinator::MarkerTarget* target) const;
  static env::Task<Status> SendQueued(kafka::client::NodeClient& client, std::deque<QueuedMarker>& waiting);

  const Options options_;
  const metadata::MetadataCache& metadata_;
  kafka::client::BatchQueue<QueuedMarker> queue_;
};

}  // namespace dohle::server
