// PingMonitor receives the pings of other nodes on a voter (see ping.h), and acts when the pings on an open
// connection stop. If the silent node leads the metadata quorum, this voter starts an election. If it is a
// broker, the active controller fences it. Every voter keeps these records, so a new active controller can
// fence its predecessor at once.
//
// The monitor only anticipates what the fetch timeout and the session timeout do later, so safety does not
// depend on it. It leaves all doubtful cases to those timeouts:
//  - A node that has never pinged, or whose connection has closed, is not watched.
//  - A node is not blamed for the time during which this node was stalled (see silence_timer.h).
//  - If half of the voters or more are overdue, this node is probably the one that is cut off, so it does nothing.
//  - If more than half of the unfenced brokers are overdue, it may start an election but fences no broker.
//
// Each silence is judged once. The monitor watches the node again when its next ping arrives.
//
// The monitor also keeps a node that loses many packets from leading partitions or the quorum (see packet_loss.h). While
// other nodes lose packets, a silence is weak evidence and fences no broker. For restart permits, the monitor reports to
// the controller which nodes cannot reach a voter.
//
// This class is thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "broker/metadata/metadata_log.h"
#include "broker/server/node/packet_loss.h"
#include "broker/server/node/ping.h"
#include "broker/server/node/silence_timer.h"
#include "lib/base/mutex.h"
#include "lib/env/env.h"
#include "lib/env/running_tasks.h"
#include "lib/env/stop_signal.h"
#include "lib/env/task.h"

namespace dohle::controller {
class Controller;
}

namespace dohle::server {

class PingMonitor : public metadata::QuorumListener {
 public:
  // All arguments must outlive this object, which must outlive all connections that carry pings. The object must
  // be notified of a leader change after the ControllerLifecycle, which activates the controller.
  PingMonitor(controller::Controller& controller, metadata::MetadataLog& log, env::Env& env);

  // Records a ping, whose sender the caller must have authorized. It must be called on the executor of the
  // connection. A ping is ignored unless its node is a registered broker or a voter, or has been watched before.
  //
  // `on_end` is the callback that the connection must call when it closes, and its address identifies the
  // connection. The function overwrites `on_end` without calling the previous callback. The connection must
  // therefore carry the pings of only one node, and no broker heartbeats, whose handler also sets `on_end`.
  void OnPing(const Ping& ping, std::function<void()>& on_end);
  // Records this node's own ratings of its links, and acts on those of all nodes. Call it once a second.
  void OnOwnPing(const Ping& ping);

  // If this node has become the active controller, starts to fence the brokers that it found silent within the
  // last three seconds. It does not wait for the result.
  env::Task<void> OnLeaderChange(metadata::QuorumLeader leader) override;
  // Ends all watches and waits for them. Call it after the metadata log and the controller listeners have stopped.
  env::Task<void> Stop();

 private:
  using Hold = env::RunningTasks::Hold;
  struct Peer {
    Ping ping;  // The last ping.
    SilenceTimer timer;
    const void* connection = nullptr;  // Null if the connection has closed.
    uint64_t watch = 0;  // The number of the Watch() task that checks `timer`, or 0 if none does.
    // If this node is the active controller before this time, it fences the broker.
    env::MonotonicTime fence_before;
  };

  bool IsMember(NodeId node) const;
  void OnConnectionEnd(NodeId node, const void* connection);
  // Checks the timer of `node` until the node is silent, or until `watch` is no longer its current watch.
  env::Task<void> Watch(NodeId node, uint64_t watch, Hold);
  // A node without an open ping connection counts as reachable, and so does this node.
  bool IsOverdue(NodeId node, env::MonotonicTime now) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool ReachesMajorityOfVoters(env::MonotonicTime now) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool ReachesHalfOfBrokers(env::MonotonicTime now) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Acts on the verdict that `node` is silent.
  env::Task<void> Report(NodeId node, Hold);
  env::Task<void> DeposeIfLeader(NodeId node, Hold);
  // Starts to fence every broker with a recent verdict. Does nothing unless this node is the active controller.
  void FenceSilentBrokers();
  env::Task<void> Fence(Ping last_ping, Hold);

  controller::Controller& controller_;
  metadata::MetadataLog& log_;
  env::Env& env_;
  env::StopSignal stop_;
  env::RunningTasks tasks_;
  Mutex mutex_;
  std::map<NodeId, Peer> peers_ ABSL_GUARDED_BY(mutex_);
  uint64_t last_watch_ ABSL_GUARDED_BY(mutex_) = 0;
  LossDetector losses_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace dohle::server
