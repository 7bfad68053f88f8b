#include "broker/server/node/ping_monitor.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "broker/controller/controller.h"
#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/env/limited_log.h"

namespace dohle::server {
namespace {

// A verdict must outlast the election of a new active controller. An older verdict is not trusted, because the
// broker may be back and may not have connected again yet.
constexpr absl::Duration kVerdictLifetime = absl::Seconds(3);

}  // namespace

PingMonitor::PingMonitor(controller::Controller& controller, metadata::MetadataLog& log, env::Env& env)
    : controller_(controller), log_(log), env_(env) {
  controller.SetReachability([this](NodeId voter) {
    const MutexLock lock(mutex_);
    return losses_.UnableToReach(voter, env_.clock.Now());
  });
}

bool PingMonitor::IsMember(NodeId node) const {
  return log_.cache().Current()->cluster.Broker(node) != nullptr ||
         log_.Describe().voter_set.Find(node) != nullptr;
}

void PingMonitor::OnPing(const Ping& ping, std::function<void()>& on_end) {
  const NodeId node = ping.node;
  const void* connection = &on_end;
  const env::MonotonicTime now = env_.clock.Now();
  uint64_t watch = 0;
  bool is_new = false;
  {
    const MutexLock lock(mutex_);
    auto found = peers_.find(node);
    if (stop_.stopped() || (found == peers_.end() && !IsMember(node))) return;
    is_new = found == peers_.end() || found->second.ping.process != ping.process;
    if (is_new) found = peers_.insert_or_assign(node, Peer{ping, SilenceTimer(now)}).first;
    Peer& peer = found->second;
    // A broker can be fenced for its silence only after a ping has named its registration.
    if (ping.broker_epoch >= BrokerEpoch(0) && (is_new || peer.ping.broker_epoch != ping.broker_epoch))
      log::LimitedInfo("server", "Broker {} will be fenced if its pings stop.", node.value());
    DOHLE_CHECK(peer.ping.node == node && peer.ping.process == ping.process);
    peer.ping = ping;
    peer.timer.OnPing(now);
    losses_.OnRatings(node, ping.links, now);
    peer.fence_before = env::MonotonicTime();
    if (peer.connection == connection && peer.watch != 0) return;
    peer.connection = connection;
    watch = peer.watch = ++last_watch_;
  }
  if (is_new)
    log::LimitedInfo("server", "Watching the pings of node {} to detect a silent failure.", node.value());
  on_end = [this, node, connection] { OnConnectionEnd(node, connection); };
  // The watch runs on the thread that reads the pings, so that it notices when that thread stalls.
  env::Spawn(*env::Executor::Current(), Watch(node, watch, tasks_.Take()));
}

void PingMonitor::OnOwnPing(const Ping& ping) {
  const env::MonotonicTime now = env_.clock.Now();
  const MutexLock lock(mutex_);
  if (stop_.stopped()) return;
  losses_.OnRatings(ping.node, ping.links, now);
  const NodeId lossy = losses_.Judge(now);
  const NodeId before = controller_.SetLossyBroker(lossy);
  if (before != lossy && before != kNoNode)
    log::Info("server", "Node {} no longer loses packets.", before.value());
  if (lossy == kNoNode) return;
  if (before != lossy) {
    log::Warning(
        "server",
        "Node {} loses many packets, and the other nodes do not. It gives up its leaderships if the other "
        "brokers can serve all its partitions. Check its network.",
        lossy.value());
  }
  // An election needs two voters that doubt the leader at the same time, so the report is repeated.
  if (lossy != ping.node) env::Spawn(*env_.executors.front(), DeposeIfLeader(lossy, tasks_.Take()));
}

env::Task<void> PingMonitor::DeposeIfLeader(NodeId node, Hold) {
  co_await log_.ReportSilence(node, /*silent=*/true);
}

void PingMonitor::OnConnectionEnd(NodeId node, const void* connection) {
  const MutexLock lock(mutex_);
  Peer& peer = peers_.at(node);
  if (peer.connection != connection) return;
  peer.connection = nullptr;
  peer.watch = 0;
  peer.fence_before = env::MonotonicTime();
}

env::Task<void> PingMonitor::Watch(NodeId node, uint64_t watch, Hold) {
  DOHLE_CHECK(watch != 0);
  env::MonotonicTime due = env_.clock.Now();
  for (bool stopped = false; !stopped;) {
    const env::MonotonicTime now = env_.clock.Now();
    {
      const MutexLock lock(mutex_);
      Peer& peer = peers_.at(node);
      if (peer.watch != watch) co_return;
      const std::optional<env::MonotonicTime> next = peer.timer.Check(due, now);
      if (!next.has_value()) {
        peer.watch = 0;
        if (!ReachesMajorityOfVoters(now)) co_return;
        if (ReachesHalfOfBrokers(now) && !losses_.OthersLosePackets(node))
          peer.fence_before = now + kVerdictLifetime;
        break;
      }
      DOHLE_CHECK(*next > now);
      due = *next;
    }
    stopped = co_await stop_.SleepFor(due - now);
  }
  if (!stop_.stopped()) env::Spawn(*env_.executors.front(), Report(node, tasks_.Take()));
}

bool PingMonitor::IsOverdue(NodeId node, env::MonotonicTime now) const {
  const auto found = peers_.find(node);
  return found != peers_.end() && found->second.connection != nullptr && found->second.timer.IsOverdue(now);
}

// A leader that is cut off would append records that fence the healthy nodes. It could commit these records if the
// network recovered before the others have elected a new leader.
bool PingMonitor::ReachesMajorityOfVoters(env::MonotonicTime now) const {
  const raft::VoterSet voters = log_.Describe().voter_set;
  const auto reachable = std::ranges::count_if(voters.voters, [&](const raft::Voter& voter) {
    mutex_.AssertHeld();
    return !IsOverdue(voter.id(), now);
  });
  return static_cast<size_t>(reachable) >= voters.majority();
}

// Dedicated controllers can be cut off from brokers that still reach each other and their clients.
bool PingMonitor::ReachesHalfOfBrokers(env::MonotonicTime now) const {
  const metadata::ImagePtr image = log_.cache().Current();
  int balance = 0;
  for (const auto& [id, broker] : image->cluster.brokers) {
    if (!broker.fenced) balance += IsOverdue(id, now) ? -1 : 1;
  }
  return balance >= 0;
}

env::Task<void> PingMonitor::Report(NodeId node, Hold) {
  log::Warning("server", "Node {} has stopped sending pings. It is frozen or cannot reach this node.",
               node.value());
  FenceSilentBrokers();
  co_await log_.ReportSilence(node, /*silent=*/true);
}

env::Task<void> PingMonitor::OnLeaderChange(metadata::QuorumLeader) {
  FenceSilentBrokers();
  co_return;
}

void PingMonitor::FenceSilentBrokers() {
  if (!controller_.is_active()) return;
  const env::MonotonicTime now = env_.clock.Now();
  std::vector<Ping> silent;
  {
    const MutexLock lock(mutex_);
    // Each verdict is used once. If only the pings fail, the broker's next heartbeat unfences it permanently.
    for (auto& [id, peer] : peers_) {
      if (now < std::exchange(peer.fence_before, env::MonotonicTime())) silent.push_back(peer.ping);
    }
  }
  for (const Ping& ping : silent) env::Spawn(*env_.executors.front(), Fence(ping, tasks_.Take()));
}

env::Task<void> PingMonitor::Fence(Ping last_ping, Hold) {
  // After a failure, the next active controller or the session timeout fences the broker.
  (void)co_await controller_.FenceBroker(last_ping.node, last_ping.broker_epoch,
                                         controller::FenceReason::kSilent);
}

env::Task<void> PingMonitor::Stop() {
  stop_.Stop();
  co_await tasks_.WaitUntilIdle();
}

}  // namespace dohle::server
