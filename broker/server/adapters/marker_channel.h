// MarkerChannel takes the markers of this broker's transaction coordinator to the partition leaders. It writes
// those for this broker's own partitions with a function call, and sends the others in WriteTxnMarkers requests.
//
// It keeps up to four connections to each broker, with one request in flight on each, so a partition that is slow
// to replicate does not delay all other transactions. The markers that arrive while all connections are busy
// share the next request. The connections belong to the first executor. Stop() and DisconnectFencedBrokers() must
// be called there, and the other methods may be called on any executor.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/coordinator/transaction/marker_sender.h"
#include "broker/metadata/publisher.h"
#include "lib/env/env.h"
#include "lib/env/one_shot.h"
#include "lib/env/running_tasks.h"
#include "lib/kafka/client/connection.h"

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
  MarkerChannel(Options options, env::Env& env, const metadata::MetadataCache& metadata)
      : options_(std::move(options)), env_(env), metadata_(metadata) {}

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
  };
  struct Link {
    std::unique_ptr<kafka::client::BrokerConnection> connection;  // It is null until the link is first used.
    int16_t version = 0;                                          // The version of WriteTxnMarkers.
    bool busy = false;
  };
  struct Peer {
    std::deque<QueuedMarker> queue;
    std::array<Link, 4> links;
  };

  env::Task<void> WriteLocally(const coordinator::MarkerJob& job, coordinator::MarkerTarget* target) const;
  void Enqueue(QueuedMarker marker);
  // Sends requests on `link` until the peer's queue is empty.
  env::Task<void> Drain(NodeId broker, Peer& peer, Link& link, env::RunningTasks::Hold hold);
  env::Task<Status> Connect(NodeId broker, Link& link);
  static env::Task<Status> SendQueued(Peer& peer, Link& link);
  static void Disconnect(Peer& peer);

  const Options options_;
  env::Env& env_;
  const metadata::MetadataCache& metadata_;
  env::RunningTasks running_;
  bool stopped_ = false;
  std::map<NodeId, Peer> peers_;
};

}  // namespace dohle::server
