// Injects random faults into a simulated cluster. The seed determines the faults and their times.
//
// Some faults follow a quiet period of several minutes. By then, sessions, idle connections and producer
// state may have expired, and the brokers have run their infrequent periodic tasks.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/control.h"
#include "tests/sim/history.h"
#include "tests/sim/request_duplicator.h"

namespace dohle::sim {

// An operation on the files that match a pattern.
struct DiskTarget {
  std::string_view pattern;
  env::DiskOp op;
};

struct FaultOptions {
  absl::Duration duration = absl::Seconds(30);  // The length of the schedule, excluding quiet periods.
  // Whether the schedule contains quiet periods.
  bool quiet_periods = false;
  bool power_cuts = false;
  // If `power_cuts` is set, this is the only node of a cluster that shuts down uncleanly. Every unclean
  // shutdown counts as a possible loss of data (KIP-966), and the guarantees hold only while fewer than
  // min.insync.replicas replicas are affected.
  size_t power_victim = 0;
  // Whether the victim may lose its disk permanently.
  bool replacement = false;
  // Whether the disk may misdirect writes shortly before it is lost.
  bool misdirected_writes = true;
  // Whether the wall clocks of the nodes differ, drift and jump.
  bool wrong_clocks = true;
  // The files that get I/O errors. If there are none, the files of the workload in scenario.h are used.
  std::vector<DiskTarget> disk_targets;
  // The requests between brokers that are duplicated in addition to those of replication and of the quorum.
  std::vector<kafka::ApiKey> duplicated_requests;
};

class Faults {
 public:
  // `clients` are the host names of the clients, and `control` is the object that controls them. The
  // references must outlive this object.
  Faults(env::SimWorld& world, Cluster& cluster, History& history, Control& control,
         std::vector<std::string> clients, FaultOptions options);
  // Advances the simulation through the whole fault schedule. When the function returns, all faults have
  // ended and every broker has been started.
  void Run();
  // Crashes every node that may shut down uncleanly, and starts all nodes that are down.
  void CrashAndRestart();
  // Starts or ends the random faults of the cluster's bucket, if it has one. Run() does both itself.
  void SetStoreFaults(bool enabled);
  // Returns how often the brokers have requested a part of a chunk from the bucket.
  int64_t chunk_reads() const { return chunk_reads_; }
  // Adds a line with the current time to log().
  void Note(std::string_view what);
  // Returns the faults that were injected, one per line.
  const std::string& log() const { return log_; }

 private:
  using Action = std::function<void()>;
  void Draw();
  void At(absl::Duration when, std::string what, Action action);
  void DrawOne(absl::Duration when);
  absl::Duration ScheduleQuietPeriod(absl::Duration when);
  size_t ChooseCrashVictim();
  void CrashKind(absl::Duration when, env::SimNode::CrashKind crash_kind);
  void SlowDisk(absl::Duration when);
  void FullDisk(absl::Duration when);
  void IoErrors(absl::Duration when);
  void Network(absl::Duration when);
  void Cut(absl::Duration when, absl::Duration end, const std::string& one, const std::string& other);
  void ClockJump(absl::Duration when);
  void CleanRestart(absl::Duration when);
  void RollingRestart(absl::Duration when);
  void Replacement(absl::Duration when);
  void Isolation(absl::Duration when);
  void Kill(size_t node, env::SimNode::CrashKind crash_kind);
  void StartAgain(size_t node);
  void RunFor(absl::Duration duration);

  env::SimWorld& world_;
  Cluster& cluster_;
  History& history_;
  Control& control_;
  const std::vector<std::string> clients_;
  const FaultOptions options_;
  std::multimap<absl::Duration, std::pair<std::string, Action>> plan_;
  RequestDuplicator duplicator_;
  std::string log_;
  int store_changes_ = 0;  // Identifies the only scheduled change of the store's faults that is still valid.
  int64_t chunk_reads_ = 0;
};

}  // namespace dohle::sim
