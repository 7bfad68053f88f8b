#include "tests/sim/faults.h"

#include <fmt/format.h>

#include <array>
#include <span>
#include <utility>

#include "lib/base/log.h"
#include "tests/sim/archive.h"

namespace dohle::sim {
namespace {

using env::SimNode;

const absl::Duration kTick = absl::Milliseconds(200);
const absl::Duration kQuietTick = absl::Seconds(2);
// Corrupt data from a faulty disk may still be in flight for this long.
const absl::Duration kLiesAreOver = absl::Seconds(10);

constexpr std::array kDiskTargets = {
    DiskTarget{"/data/orders-0/*.log", env::DiskOp::kWrite},
    DiskTarget{"/data/orders-0/*.log", env::DiskOp::kSync},
    DiskTarget{"/data/plain-*.log", env::DiskOp::kWrite},
    DiskTarget{"/data/orders-1/*", env::DiskOp::kOpen},
    DiskTarget{"/data/__consumer_offsets-*.log", env::DiskOp::kWrite},
    DiskTarget{"/data/*-checkpoint*", env::DiskOp::kAny},
    DiskTarget{"/data/*.snapshot*", env::DiskOp::kAny},
    DiskTarget{"/data/*index", env::DiskOp::kAny},
    DiskTarget{"/data/__cluster_metadata-0/*.log", env::DiskOp::kWrite},
    DiskTarget{"/data/__cluster_metadata-0/*.log", env::DiskOp::kSync},
    DiskTarget{"/data/*", env::DiskOp::kSync},
};

}  // namespace

Faults::Faults(env::SimWorld& world, Cluster& cluster, History& history, Control& control,
               std::vector<std::string> clients, FaultOptions options)
    : world_(world),
      cluster_(cluster),
      history_(history),
      control_(control),
      clients_(std::move(clients)),
      options_(std::move(options)),
      duplicator_(world, cluster, options_.duplicated_requests) {}

void Faults::At(absl::Duration when, std::string what, Action action) {
  plan_.emplace(when, std::pair(std::move(what), std::move(action)));
}

void Faults::Kill(size_t node, SimNode::CrashKind crash_kind) {
  if (!cluster_.running(node)) return;
  // Only a single node may lose acknowledged data in a power cut. A cluster must keep it on other replicas.
  if (crash_kind == SimNode::CrashKind::kPower && cluster_.size() == 1) history_.PowerCut(world_.now());
  cluster_.Crash(node, crash_kind);
}

void Faults::StartAgain(size_t node) {
  if (!cluster_.running(node)) cluster_.Start(node);
}

size_t Faults::ChooseCrashVictim() {
  const size_t node = world_.random().Below(cluster_.size());
  return options_.power_cuts && cluster_.size() > 1 ? options_.power_victim : node;
}

void Faults::CrashKind(absl::Duration when, SimNode::CrashKind crash_kind) {
  const bool power = crash_kind == SimNode::CrashKind::kPower;
  const size_t node = ChooseCrashVictim();
  // Sometimes the node dies twice, so that the second crash interrupts the recovery from the first.
  const int times = world_.random().Chance(0.3) ? 2 : 1;
  for (int i = 0; i < times; ++i) {
    const absl::Duration down = absl::Milliseconds(world_.random().Between(0, 2000));
    At(when, fmt::format("{} of node {}", power ? "power cut" : "crash", node),
       [this, node, crash_kind] { Kill(node, crash_kind); });
    At(when + down, fmt::format("node {} starts", node), [this, node] { StartAgain(node); });
    when += down + absl::Milliseconds(world_.random().Between(1, 500));
  }
}

void Faults::SlowDisk(absl::Duration when) {
  const size_t node = world_.random().Below(cluster_.size());
  const int64_t max_delay_ms = world_.random().Between(20, 1500);
  At(when, fmt::format("disk of node {} takes up to {} ms", node, max_delay_ms), [this, node, max_delay_ms] {
    cluster_.node(node).SetBlockingDelay(absl::Milliseconds(1), absl::Milliseconds(max_delay_ms));
  });
  At(when + absl::Milliseconds(world_.random().Between(500, 6000)),
     fmt::format("disk of node {} is fast", node),
     [this, node] { cluster_.node(node).SetBlockingDelay(absl::Microseconds(10), absl::Milliseconds(2)); });
}

void Faults::FullDisk(absl::Duration when) {
  const size_t node = ChooseCrashVictim();
  const auto left = static_cast<uint64_t>(world_.random().Between(0, 20'000));
  At(when, fmt::format("disk of node {} has {} bytes left", node, left), [this, node, left] {
    env::SimDisk& disk = cluster_.node(node).disk();
    disk.set_capacity(disk.used_bytes() + left);
  });
  when += absl::Milliseconds(world_.random().Between(500, 5000));
  At(when, fmt::format("disk of node {} has free space again", node),
     [this, node] { cluster_.node(node).disk().set_capacity(uint64_t{1} << 40); });
  // In half of the cases the node is not restarted, because it must resume writing on its own.
  if (left % 2 == 0) return;
  At(when, fmt::format("crash of node {}", node), [this, node] { Kill(node, SimNode::CrashKind::kProcess); });
  At(when + absl::Milliseconds(100), fmt::format("node {} starts", node), [this, node] { StartAgain(node); });
}

void Faults::IoErrors(absl::Duration when) {
  const size_t node = ChooseCrashVictim();
  std::span<const DiskTarget> targets = options_.disk_targets;
  if (targets.empty()) targets = kDiskTargets;
  const DiskTarget& target = targets[world_.random().Below(targets.size())];
  env::DiskFault fault;
  fault.pattern = target.pattern;
  fault.op = target.op;
  fault.skip = world_.random().Between(0, 3);
  fault.times = world_.random().Between(1, 3);
  At(when, fmt::format("{} I/O errors on {} of node {}", fault.times, fault.pattern, node),
     [this, node, fault] { cluster_.node(node).disk().AddFault(fault); });
  when += absl::Milliseconds(world_.random().Between(200, 4000));
  // An init system restarts a broker whose only log directory has failed.
  At(when, fmt::format("crash of node {}, and its disk is repaired", node), [this, node] {
    cluster_.node(node).disk().ClearFaults();
    Kill(node, SimNode::CrashKind::kProcess);
  });
  At(when + absl::Milliseconds(100), fmt::format("node {} starts", node), [this, node] { StartAgain(node); });
}

void Faults::Network(absl::Duration when) {
  const std::string broker = cluster_.host(world_.random().Below(cluster_.size()));
  std::string client = clients_[world_.random().Below(clients_.size())];
  if (cluster_.size() > 1 && world_.random().Chance(0.6))
    client = cluster_.host(world_.random().Below(cluster_.size()));
  const absl::Duration end = when + absl::Milliseconds(world_.random().Between(200, 8000));
  env::SimNetwork& network = world_.network();
  switch (world_.random().Below(5)) {
    case 0:
      At(when, fmt::format("{} and {}: connections break", client, broker),
         [&network, client, broker] { network.ResetConnections(client, broker); });
      return;
    case 1:
      At(when, "packet loss starts", [&network] { network.set_loss_chance(0.2); });
      At(end, "packet loss ends", [&network] { network.set_loss_chance(0); });
      return;
    case 2:
      At(when, "network latency increases",
         [&network] { network.SetDelay(absl::Milliseconds(1), absl::Milliseconds(400)); });
      At(end, "network latency returns to normal",
         [&network] { network.SetDelay(absl::Microseconds(20), absl::Microseconds(500)); });
      return;
    case 3:
      At(when, "delayed duplicates of inter-broker requests start", [this] { duplicator_.set_chance(0.3); });
      At(end, "duplicates of inter-broker requests end", [this] { duplicator_.set_chance(0); });
      return;
    default:
      Cut(when, end, client, broker);
  }
}

void Faults::Cut(absl::Duration when, absl::Duration end, const std::string& one, const std::string& other) {
  env::SimNetwork& network = world_.network();
  if (one == other) {
    // If both hosts are the same node, it is cut off from all other nodes.
    At(when, fmt::format("{} is cut off from the other nodes", one), [this, &network, one] {
      for (size_t i = 0; i < cluster_.size(); ++i) {
        if (cluster_.host(i) != one) network.CutBothWays(one, cluster_.host(i));
      }
    });
  } else if (cluster_.size() > 1 && world_.random().Chance(0.3)) {
    At(when, fmt::format("traffic from {} to {} is dropped", one, other),
       [&network, one, other] { network.Cut(one, other); });
  } else {
    At(when, fmt::format("{} and {} are cut off from each other", one, other),
       [&network, one, other] { network.CutBothWays(one, other); });
  }
  At(end, "all network partitions heal", [&network] { network.HealAll(); });
}

void Faults::ClockJump(absl::Duration when) {
  const size_t node = world_.random().Below(cluster_.size());
  const int64_t seconds = world_.random().Between(-3600, 3600);
  At(when, fmt::format("clock of node {} is off by {} s", node, seconds),
     [this, node, seconds] { cluster_.node(node).SetWallClock(absl::Seconds(seconds)); });
}

// Shuts down one node cleanly and restarts it later, as an administrator would.
void Faults::CleanRestart(absl::Duration when) {
  const size_t node = world_.random().Below(cluster_.size());
  // Some outages are long enough for the node to leave every ISR, even if the shutdown did not remove it.
  const absl::Duration down = absl::Milliseconds(world_.random().Between(0, 12'000));
  At(when, fmt::format("node {} is stopped cleanly for {}", node, absl::FormatDuration(down)),
     [this, node, down] { cluster_.RestartCleanly(node, down); });
}

void Faults::RollingRestart(absl::Duration when) {
  const absl::Duration step = absl::Milliseconds(world_.random().Between(500, 4000));
  const absl::Duration down = absl::Milliseconds(world_.random().Between(0, 300));
  for (size_t node = 0; node < cluster_.size(); ++node) {
    At(when, fmt::format("a rolling restart reaches node {}", node),
       [this, node, down] { cluster_.RestartCleanly(node, down); });
    when += step;
  }
}

// Replaces the victim's disk with an empty one. In half of the cases, the disk first misdirects some writes.
void Faults::Replacement(absl::Duration when) {
  const size_t node = options_.power_victim;
  if (options_.misdirected_writes && world_.random().Chance(0.5)) {
    env::DiskFault fault;
    fault.pattern = world_.random().Chance(0.5) ? "*.log" : "*";
    fault.kind = env::DiskFaultKind::kMisdirected;
    fault.skip = world_.random().Between(0, 10);
    fault.times = world_.random().Between(1, 5);
    At(when, fmt::format("disk of node {} misdirects a write", node), [this, node, fault] {
      if (!cluster_.running(node)) return;
      cluster_.ScheduleDiskReplacement(node);
      history_.MarkDiskCorrupting(world_.now() + kLiesAreOver);
      cluster_.node(node).disk().AddFault(fault);
    });
    when += absl::Milliseconds(world_.random().Between(100, 2000));
  }
  At(when, fmt::format("node {} loses its disk", node), [this, node] {
    Kill(node, SimNode::CrashKind::kPower);
    cluster_.ScheduleDiskReplacement(node);
  });
  At(when + absl::Milliseconds(world_.random().Between(0, 3000)), fmt::format("node {} starts", node),
     [this, node] { StartAgain(node); });
}

// Tries to leave the victim as the only in-sync replica by stopping other nodes cleanly, and then crashes it.
void Faults::Isolation(absl::Duration when) {
  const size_t victim = options_.power_victim;
  const absl::Duration down = absl::Milliseconds(world_.random().Between(1500, 4000));
  for (size_t node = 0; node < cluster_.size(); ++node) {
    // Some nodes are spared, so that the quorum sometimes survives.
    if (node == victim || world_.random().Chance(0.4)) continue;
    At(when, fmt::format("node {} is stopped cleanly for {}", node, absl::FormatDuration(down)),
       [this, node, down] { cluster_.RestartCleanly(node, down); });
  }
  const auto crash_kind = options_.power_cuts ? SimNode::CrashKind::kPower : SimNode::CrashKind::kProcess;
  when += absl::Milliseconds(world_.random().Between(500, 2500));
  At(when, fmt::format("node {} crashes while other nodes are stopped", victim),
     [this, victim, crash_kind] { Kill(victim, crash_kind); });
  At(when + absl::Milliseconds(world_.random().Between(0, 6000)), fmt::format("node {} starts", victim),
     [this, victim] { StartAgain(victim); });
}

void Faults::DrawOne(absl::Duration when) {
  if (cluster_.size() > 1 && world_.random().Chance(0.25)) {
    switch (world_.random().Below(options_.replacement ? 5 : 3)) {
      case 0:
        return CleanRestart(when);
      case 1:
        return RollingRestart(when);
      case 2:
        return Isolation(when);
      default:
        return Replacement(when);
    }
  }
  switch (world_.random().Below(8)) {
    case 0:
    case 1:
      return CrashKind(when, options_.power_cuts ? SimNode::CrashKind::kPower : SimNode::CrashKind::kProcess);
    case 2:
      return CrashKind(when, SimNode::CrashKind::kProcess);
    case 3:
      return SlowDisk(when);
    case 4:
      return FullDisk(when);
    case 5:
      return IoErrors(when);
    case 6:
      return Network(when);
    default:
      return options_.wrong_clocks && world_.random().Chance(0.3) ? ClockJump(when) : Network(when);
  }
}

// Schedules a quiet period and returns its length. The clients usually resume shortly before the next fault.
absl::Duration Faults::ScheduleQuietPeriod(absl::Duration when) {
  // Pings cause most of the work of an idle cluster.
  int64_t seconds = world_.random().Between(15, 60);
  if (!cluster_.options().without_pings.empty() || cluster_.size() == 1)
    seconds *= world_.random().Chance(cluster_.size() == 1 ? 0.125 : 0.5) ? 20 : 4;
  const absl::Duration quiet = absl::Seconds(seconds);
  const absl::Duration at_work = absl::Milliseconds(world_.random().Between(-500, 3000));
  At(when, fmt::format("the clients are mostly idle for {}", absl::FormatDuration(quiet)),
     [this] { control_.quiet = true; });
  At(when + quiet - at_work, "the clients resume their normal load", [this] { control_.quiet = false; });
  return quiet;
}

void Faults::Draw() {
  // Every node gets its own clock offset and drift.
  for (size_t node = 0; options_.wrong_clocks && node < cluster_.size(); ++node) {
    const absl::Duration offset = absl::Milliseconds(world_.random().Between(-2000, 2000));
    const double drift = static_cast<double>(world_.random().Between(-50, 50)) * 1e-3;
    cluster_.node(node).SetWallClock(offset, drift);
  }
  absl::Duration when = absl::Milliseconds(world_.random().Between(500, 4000));
  absl::Duration quiet;
  while (when - quiet < options_.duration) {
    DrawOne(when);
    when += absl::Milliseconds(world_.random().Between(300, 6000));
    if (!options_.quiet_periods || !world_.random().Chance(0.12)) continue;
    const absl::Duration more = ScheduleQuietPeriod(when);
    when += more;
    quiet += more;
  }
}

void Faults::RunFor(absl::Duration duration) {
  world_.RunFor(duration);
  cluster_.Supervise();
  if (cluster_.AnyDiskCondemned()) history_.MarkDiskCorrupting(world_.now() + kLiesAreOver);
}

void Faults::Note(std::string_view what) {
  log::Debug("sim", "{:.3f} s: {}", absl::ToDoubleSeconds(world_.now().since_origin()), what);
  log_ += fmt::format("{:9.3f} s  {}\n", static_cast<double>(world_.now().nanoseconds()) * 1e-9, what);
}

void Faults::SetStoreFaults(bool enabled) {
  if (cluster_.bucket() == nullptr) return;
  object_store::SimBucketFaults& faults = cluster_.bucket()->faults();
  faults = {};
  faults.decide = [this](object_store::SimOperation operation, const std::string& key) {
    constexpr std::array kVerbs{"Create", "Get", "List", "Delete"};
    log::Debug("sim", "{:.3f} s: {} {}", absl::ToDoubleSeconds(world_.now().since_origin()),
               kVerbs.at(static_cast<size_t>(operation)), key);
    return std::nullopt;
  };
  // The controller reads one byte of each chunk to see that it exists.
  faults.on_get = [this](const std::string& key, uint64_t max_bytes) {
    if (key.starts_with("chunks/") && max_bytes > 1) ++chunk_reads_;
  };
  const int change = ++store_changes_;
  Note("the store " +
       (enabled ? DrawStoreFault(*cluster_.bucket(), cluster_, world_.random()) : "is healthy"));
  if (!enabled) return;
  world_.After(absl::Milliseconds(world_.random().Between(500, control_.quiet ? 120'000 : 10'000)),
               [this, change] {
                 if (change == store_changes_) SetStoreFaults(true);
               });
}

void Faults::Run() {
  Draw();
  SetStoreFaults(true);
  const env::MonotonicTime began = world_.now();
  while (!plan_.empty()) {
    const auto next = plan_.begin();
    while (world_.now() - began < next->first) {
      RunFor(std::min(control_.quiet ? kQuietTick : kTick, next->first - (world_.now() - began)));
    }
    Note(next->second.first);
    const Action action = std::move(next->second.second);
    plan_.erase(next);
    action();
  }
  SetStoreFaults(false);
  for (size_t i = 0; i < cluster_.size(); ++i) StartAgain(i);
}

void Faults::CrashAndRestart() {
  if (options_.power_cuts) {
    Kill(options_.power_victim, SimNode::CrashKind::kPower);
  } else {
    for (size_t i = 0; i < cluster_.size(); ++i) Kill(i, SimNode::CrashKind::kProcess);
  }
  for (size_t i = 0; i < cluster_.size(); ++i) StartAgain(i);
}

}  // namespace dohle::sim
