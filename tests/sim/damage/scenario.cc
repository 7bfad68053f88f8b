#include "tests/sim/damage/scenario.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <optional>

#include "lib/base/log.h"
#include "lib/env/sim/run_in_world.h"
#include "tests/sim/damage/auditor.h"
#include "tests/sim/damage/requests.h"

namespace dohle::sim {
namespace {

ClusterOptions RestartOptions(ClusterOptions options, const Combination& combination) {
  options.initial_controllers = combination.initial_controllers;
  return options;
}

// Logs the files of all nodes, with the offsets of the valid records in each segment.
void LogDisks(std::string_view when, const DiskImages& disks) {
  for (size_t node = 0; log::Enabled(log::Level::kInfo) && node < disks.size(); ++node) {
    for (const auto& [path, entry] : disks[node]) {
      if (entry.is_directory) continue;
      const RecordSet records = path.ends_with(".log") ? DecodeRecords(entry.content) : RecordSet();
      const std::string offsets = records.empty()
                                      ? ""
                                      : fmt::format(", {} records from {} to {}", records.size(),
                                                    records.begin()->offset, records.rbegin()->offset);
      log::Info("image", "{}, node {} has {} ({} bytes{})", when, node + 1, path, entry.content.size(),
                offsets);
    }
  }
}

// Returns true if the damage has changed the offsets of records in a log of `partition`, but neither their order
// nor the log's end. That is possible only within the gaps of a compacted log, and no checksum covers the base
// offset of a batch.
bool MovesRecordsWithinAGap(const StoppedCluster& stopped, const Combination& combination,
                            const TopicPartition& partition) {
  const auto same_content = [](const StoredRecord& a, const StoredRecord& b) {
    return a.timestamp_ms == b.timestamp_ms && a.key == b.key && a.value == b.value;
  };
  return std::ranges::any_of(combination.damaged, [&](size_t node) {
    const RecordSet before = RecordsInLog(stopped.disks[node], partition);
    const RecordSet after = RecordsInLog(combination.disks[node], partition);
    return before != after && std::ranges::equal(before, after, same_content) &&
           *before.rbegin() == *after.rbegin();
  });
}

class DamageRun {
 public:
  DamageRun(const StoppedCluster& stopped, const Combination& combination, uint64_t seed)
      : stopped_(stopped),
        combination_(combination),
        unsynced_loss_(stopped.written != stopped.disks),
        world_(seed),
        cluster_(world_, RestartOptions(stopped.options, combination)),
        node_(world_.AddNode("client")),
        history_(stopped.history),
        auditor_({node_.env(), cluster_.endpoints(), history_, control_},
                 LocateCopies(stopped.ledger, stopped.written, combination.disks, combination.damaged),
                 stopped.group_offset) {
    world_.network().set_partial_io(false);
    const absl::Duration restarted_at = stopped.age + absl::Milliseconds(kTransactionTimeoutMs);
    node_.SetWallClock(restarted_at);
    for (size_t i = 0; i < kDamageNodes; ++i) {
      cluster_.node(i).SetWallClock(restarted_at);
      RestoreDisk(combination.disks[i], cluster_.node(i).disk());
      SetBootId(stopped.boot_id, cluster_.node(i).disk());
    }
  }
  // The client's coroutines refer to members of this object, so they must be destroyed first.
  ~DamageRun() { node_.Crash(env::SimNode::CrashKind::kPower); }

  Verdict Execute();

 private:
  absl::Duration elapsed() const { return world_.now() - env::MonotonicTime(); }
  void Idle(absl::Duration duration) {
    cluster_.RunUntil([] { return false; }, duration);
  }
  void LogStep(std::string_view step) const {
    log::Info("sim", "{:.2f} s: {}", absl::ToDoubleSeconds(elapsed()), step);
  }
  // Repeats `attempt` with growing pauses until it succeeds or `limit` has passed.
  Status Retry(absl::Duration limit, const std::function<env::Task<Status>()>& attempt);
  void StartNodes();
  // Uses the cluster, and returns the verdict on its availability.
  Verdict Exercise();
  // Returns a failure if a record is on none of the disks.
  std::optional<Verdict> FindDestroyedRecord();

  const StoppedCluster& stopped_;
  const Combination& combination_;
  const bool unsynced_loss_;
  env::SimWorld world_;
  Cluster cluster_;
  env::SimNode& node_;
  TransactionHistory history_;
  Control control_;
  Auditor auditor_;
};

Status DamageRun::Retry(absl::Duration limit, const std::function<env::Task<Status>()>& attempt) {
  const absl::Duration end = elapsed() + limit;
  for (absl::Duration pause = absl::Milliseconds(400);; pause = std::min(pause * 1.5, absl::Seconds(5))) {
    const auto outcome = env::Begin(auditor_.client().executor(), attempt());
    // Every request has a timeout, so an attempt always ends.
    DOHLE_CHECK(cluster_.RunUntil([&] { return outcome->has_value(); }, absl::Hours(1)));
    const Status status = **outcome;
    LogStep(status.ok() ? "The requests succeeded." : Message(status));
    if (status.ok() || elapsed() + pause >= end) return status;
    Idle(pause);
  }
}

void DamageRun::StartNodes() {
  for (const Combination::NodeStart& start : combination_.starts) {
    world_.After(start.at, [this, start] {
      LogStep(fmt::format("Starting node {}.", start.node + 1));
      cluster_.Start(start.node);
    });
  }
  const absl::Duration last = combination_.starts.back().at;
  const auto any_serves = [this] {
    return cluster_.serving(0) || cluster_.serving(1) || cluster_.serving(2);
  };
  cluster_.RunUntil(any_serves, last + absl::Seconds(15));
  if (elapsed() < last)
    (void)Retry(last - elapsed(), [this] { return auditor_.Audit(combination_.early_writes); });
  if (elapsed() < last) Idle(last - elapsed());
}

Verdict DamageRun::Exercise() {
  const bool required = combination_.damaged.size() == 1;
  const absl::Duration limit = absl::Seconds(required ? 120 : 20);
  const auto verdict = [&](std::string_view outcome, const Status& status) {
    return Verdict{required && !status.ok(),
                   fmt::format("{}: {}", required ? "one damaged node" : "two damaged nodes", outcome),
                   std::string(Message(status))};
  };
  const auto audit = [this] { return auditor_.Audit(/*write=*/true); };
  Status status = Retry(limit, audit);
  if (!status.ok()) return verdict("service does not resume", status);
  for (const size_t node : combination_.damaged) {
    LogStep(fmt::format("Moving the leaderships to node {}.", node + 1));
    status = Retry(limit, [&] { return MoveLeaders(&auditor_.client(), AuditedPartitions(), node); });
    const Status audited = Retry(limit, audit);
    if (!status.ok()) return verdict("a damaged node cannot lead again", status);
    if (!audited.ok()) return verdict("service ends when a damaged node leads", audited);
  }
  status = Retry(limit, [this] { return auditor_.CommitTransaction(); });
  return verdict(status.ok() ? "service resumes" : "transactions do not resume", status);
}

std::optional<Verdict> DamageRun::FindDestroyedRecord() {
  DiskImages disks;
  for (size_t i = 0; i < kDamageNodes; ++i) disks.push_back(CaptureDisk(cluster_.node(i).disk()));
  LogDisks("At the end", disks);
  std::map<Copy, std::string> destroyed;
  for (const auto& [partition, records] : auditor_.ledger()) {
    RecordSet kept;
    size_t searched = 0;
    for (const auto& [record, copy] : records) {
      while (!kept.contains(record) && searched < disks.size())
        kept.merge(RecordsOnDisk(disks[searched++], partition));
      if (!kept.contains(record))
        destroyed.emplace(copy, fmt::format("offset {} of {}", record.offset, ToString(partition)));
    }
  }
  if (destroyed.empty()) return std::nullopt;
  const auto& [copy, details] = *destroyed.rbegin();
  return Verdict{true, fmt::format("a record {} is destroyed", DescribeCopy(copy)), details};
}

Verdict DamageRun::Execute() {
  LogDisks("After the damage", combination_.disks);
  StartNodes();
  Verdict availability = Exercise();
  // A node that has only just started must get the chance to truncate its logs.
  cluster_.RunUntil([this] { return cluster_.serving(0) && cluster_.serving(1) && cluster_.serving(2); },
                    absl::Seconds(10));
  Idle(absl::Milliseconds(400));
  if (const std::optional<Verdict> destroyed = FindDestroyedRecord()) return *destroyed;
  if (combination_.outdated_majority)
    return {false,
            fmt::format("limit: an outdated majority ran alone after damage to {} of the nodes",
                        combination_.damaged.size()),
            ""};
  if (!auditor_.isolation().empty()) {
    const auto& [kind, details] = *auditor_.isolation().begin();
    return {true, kind, details};
  }
  std::optional<Verdict> omission;
  bool moved_within_a_gap = false;
  for (const auto& [where, details] : auditor_.omissions()) {
    const auto& [copy, partition] = where;
    // The brokers elect one log and do not merge several, so the records behind a gap may only be set aside.
    const bool failed = copy > Copy::kBehindGap;
    if (failed && MovesRecordsWithinAGap(stopped_, combination_, partition)) {
      moved_within_a_gap = true;
      continue;
    }
    // The omissions are sorted by their kind of copy, so the last one is the most serious.
    omission = Verdict{
        failed, fmt::format("a record {} is on disk, but a response omits it", DescribeCopy(copy)), details};
  }
  if (omission && omission->failed) return *omission;
  if (omission) omission->kind.insert(0, unsynced_loss_ ? "limit: after a power loss, " : "limit: ");
  if (moved_within_a_gap) omission = Verdict{false, "limit: a base offset has changed within a gap", ""};
  const auto is_down = [this](size_t node) { return !cluster_.serving(node); };
  if (std::ranges::any_of(combination_.without_identity, is_down))
    return {false, "limit: a node without any intact meta.properties does not start", ""};
  if (availability.failed) return availability;
  return omission.value_or(availability);
}

}  // namespace

Verdict RunCombination(const StoppedCluster& stopped, const Combination& combination, uint64_t seed) {
  return DamageRun(stopped, combination, seed).Execute();
}

}  // namespace dohle::sim
