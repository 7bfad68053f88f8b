// PingSender pings every other voter of the metadata quorum over a connection of its own (see ping.h). It uses no
// lane and no disk. With an executor of its own, it therefore keeps pinging however busy the node is.
//
// A sender closes its connection if a ping is not acknowledged in time, and a closed connection ends the
// voter's watch. A problem of one connection therefore causes no failover if the voter sees the close in time.
//
// Only voters receive pings, so any other node cannot watch the leader of the quorum. Such a node notifies its
// metadata log when a voter stops acknowledging its pings. The log then looks for a new leader without waiting
// for a timeout.
//
// The methods may be called on any executor. All state belongs to the executor that sends the pings.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "broker/metadata/metadata_log.h"
#include "broker/server/node/own_broker_epoch.h"
#include "broker/server/node/ping.h"
#include "lib/env/env.h"
#include "lib/env/stop_signal.h"
#include "lib/env/task.h"

namespace dohle::server {

struct PingSenderOptions {
  NodeId node_id = kNoNode;
  std::string cluster_id;
  // The name of the controller listener. A voter that has no such listener is pinged on its first listener.
  std::string listener;
  env::Executor* executor = nullptr;  // The executor that sends the pings.
  // On a voter, this receives the node's own ping once a second, on `executor`. It must be set.
  std::function<void(const Ping&)> on_own_ping = nullptr;
};

class PingSender {
 public:
  // The transport of `env` must connect to controller listeners. All references must outlive this object.
  PingSender(PingSenderOptions options, const OwnBrokerEpoch& epoch, metadata::MetadataLog& log,
             env::Env& env);

  // Starts to ping the current voters and those that are added later. The metadata log must have been started.
  void Start();
  // Pings all voters without waiting for the interval. Call it when the broker epoch has changed, because a voter can
  // fence a silent broker only after a ping has named its registration.
  void PingNow();
  // Closes all open connections, but does not wait for connection attempts. The object may be destroyed when the
  // task has finished, whereas the executor and the transport must remain valid for those attempts.
  env::Task<void> Stop();

 private:
  struct Link;

  // A coroutine may outlive this object. After each suspension, it therefore checks its stop signal first.
  env::Task<void> FollowVoters(std::shared_ptr<env::StopSignal> stop);
  void UpdateLinks();
  Ping MakePing() const;
  env::Task<void> RunLink(std::shared_ptr<Link> link);
  // Sends pings over the open connection of `link` until one fails. Returns kUnimplemented if the voter does not
  // accept pings.
  env::Task<Status> SendPings(std::shared_ptr<Link> link);
  void SetSuspected(Link& link, bool suspected);
  // Returns the time until the next multiple of `period`, so that all links share one wake-up.
  absl::Duration UntilNextMultiple(absl::Duration period) const;

  const PingSenderOptions options_;
  const OwnBrokerEpoch& epoch_;
  metadata::MetadataLog& log_;
  env::Env& env_;
  const int64_t process_;
  const std::shared_ptr<env::StopSignal> stop_ = std::make_shared<env::StopSignal>();
  std::map<NodeId, std::shared_ptr<Link>> links_;
  bool is_voter_ = false;
};

}  // namespace dohle::server
