#include "broker/controller/unclean_recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "broker/controller/min_isr.h"
#include "broker/controller/partition_change.h"
#include "broker/controller/replica_lists.h"
#include "broker/metadata/losses.h"
#include "broker/metadata/recovered_image.h"

namespace dohle::controller {
namespace {

constexpr size_t kMaxNamedPartitions = 5;

using ReplicaLogs = std::vector<std::pair<NodeId, LeaderlessLog>>;

// No checksum covers the epoch of a batch, so one changed bit in the last batch could make an outdated log the best
// one. Such a batch is left out of the comparison if it cannot be committed. That is certain if so many replicas have
// older records in its place that fewer than min.insync.replicas can have received it.
void IgnoreContradictedBatches(const PartitionView& partition, ReplicaLogs& logs) {
  const ReplicaLogs reported = logs;
  for (auto& each : logs) {
    LeaderlessLog& log = each.second;
    if (log.lone_batch_offset < 0) continue;
    const auto contradicting = std::ranges::count_if(reported, [&](const auto& other) {
      return other.second.last_batch_epoch < log.last_batch_epoch &&
             other.second.log_end_offset > log.log_end_offset;
    });
    if (contradicting == 0 ||
        std::ssize(partition.state.replicas) - contradicting >= EffectiveMinIsr(partition))
      continue;
    log.last_batch_epoch = log.previous_epoch;
    log.log_end_offset = log.lone_batch_offset;
  }
}

// Sorts `logs` by their committed records, and adds their replicas to `comparison`.
void RankLogs(ReplicaLogs& logs, LogComparison& comparison) {
  int64_t highest_start = 0;
  for (const auto& [id, log] : logs) highest_start = std::max(highest_start, log.log_start_offset);
  // A log with a batch of some epoch contains everything that was committed in earlier epochs, so the epoch counts
  // more than the length. A log that retention has emptied has no epoch, but only committed records are deleted, so
  // it is ahead of every log that ends before its start.
  const auto rank = [&](const ReplicaLogs::value_type& each) {
    const LeaderlessLog& log = each.second;
    return std::tuple(log.log_end_offset >= highest_start, log.last_batch_epoch, log.log_end_offset,
                      !log.damaged);
  };
  std::ranges::stable_sort(logs, std::greater<>(), rank);
  for (const auto& each : logs)
    (rank(each) == rank(logs.front()) ? comparison.best : comparison.behind).push_back(each.first);
}

// Returns true if records or changes of the ISR may have vanished without a trace. A power failure takes the end of the
// log, and the survivor of a recovery of the quorum may have missed that it had left the ISR.
bool MayHaveForgotten(const LeaderlessLog& log) {
  const LeaderEpoch last_written(std::max(log.last_batch_epoch, 0));
  return log.lost_power || metadata::SpansRecovery(last_written, LeaderEpoch(log.current_leader_epoch));
}

// Returns true if the absent replica on `broker` had left the ISR, while enough others are intact.
//
// The metadata does not record the last in-sync replicas, and the view of a replica that has crashed can be outdated. An
// absent replica that was in sync would still be an eligible leader replica, however, unless its broker has registered
// again. That cannot have happened if the registration is older than those views. All replicas that were in sync last
// are then present, and fewer than min.insync.replicas of them may be damaged in the first tier of the fault model.
bool IsProvenOutOfSync(const metadata::BrokerRegistration& broker, const PartitionView& partition,
                       const ReplicaLogs& logs) {
  const PartitionRegistration& state = partition.state;
  if (!state.isr.empty() || !state.elr.empty()) return false;
  // With min.insync.replicas=1, a broker that crashed together with the others can have left the ISR afterwards, and no
  // damage is in the first tier.
  if (EffectiveMinIsr(partition) < 2) return false;
  int32_t witnesses = 0;
  bool has_last_leader = false;
  for (const auto& [id, log] : logs) {
    if (log.damaged || MayHaveForgotten(log) || log.in_sync_metadata_offset < broker.epoch.value()) continue;
    ++witnesses;
    has_last_leader = has_last_leader || Contains(state.last_known_elr, id);
  }
  return has_last_leader && witnesses >= EffectiveMinIsr(partition);
}

std::string BrokersText(const Replicas& brokers, std::string_view conjunction) {
  return fmt::format("broker {}", fmt::join(ToIds(Sorted(brokers)), fmt::format(" {} broker ", conjunction)));
}

std::string ReasonForWaiting(const DecisionContext& context, const PartitionView& partition) {
  const PartitionRegistration& state = partition.state;
  Replicas complete = state.isr.empty() ? state.elr : state.isr;
  if (NeedsUncleanRecovery(state)) {
    const LogComparison comparison = CompareLogs(context, partition);
    if (!comparison.awaited.empty()) {
      return fmt::format(
          "No replica is known to be complete, so the controller is waiting to compare the log on {}.",
          BrokersText(comparison.awaited, "and"));
    }
    complete = comparison.best;
  }
  if (complete.empty()) return "No replica is known to be complete, and the logs cannot be compared.";
  return fmt::format("The controller is waiting for the most complete replica, which is on {}.",
                     BrokersText(complete, "or"));
}

}  // namespace

bool LogReports::Update(const MetadataImage& image, const kafka::BrokerHeartbeatRequest& heartbeat) {
  std::erase_if(reports_, [&](const auto& entry) { return image.cluster.Broker(entry.first) == nullptr; });
  Report& report = reports_[NodeId(heartbeat.broker_id)];
  const bool first = report.broker_epoch != BrokerEpoch(heartbeat.broker_epoch);
  report = {BrokerEpoch(heartbeat.broker_epoch), heartbeat.leaderless_logs.has_value()};
  if (!report.supported) return first;
  for (const LeaderlessLog& log : *heartbeat.leaderless_logs) {
    const PartitionIndex index(log.partition_index);
    const TopicImage* topic = image.topics.Find(log.topic_id);
    const PartitionRegistration* partition = topic == nullptr ? nullptr : topic->Partition(index);
    if (partition != nullptr && partition->leader == kNoNode) report.logs[{log.topic_id, index}] = log;
  }
  return !report.logs.empty();
}

const LogReports::Report* LogReports::CurrentReport(const metadata::BrokerRegistration& broker) const {
  const auto found = reports_.find(broker.id);
  return found != reports_.end() && found->second.broker_epoch == broker.epoch ? &found->second : nullptr;
}

const LeaderlessLog* LogReports::Find(const metadata::BrokerRegistration& broker,
                                      const PartitionView& partition) const {
  const Report* report = CurrentReport(broker);
  if (report == nullptr) return nullptr;
  const auto found = report->logs.find({partition.topic.id, partition.index});
  if (found == report->logs.end()) return nullptr;
  return LeaderEpoch(found->second.current_leader_epoch) == partition.state.leader_epoch ? &found->second
                                                                                         : nullptr;
}

bool LogReports::CannotReport(const metadata::BrokerRegistration& broker) const {
  const Report* report = CurrentReport(broker);
  return report != nullptr && !report->supported;
}

bool ProvesCompleteness(const LeaderlessLog& log) { return log.was_in_sync && !MayHaveForgotten(log); }

bool NeedsUncleanRecovery(const PartitionRegistration& partition) {
  return metadata::HasNoCompleteReplica(partition);
}

LogComparison CompareLogs(const DecisionContext& context, const PartitionView& partition) {
  const PartitionRegistration& state = partition.state;
  DOHLE_CHECK(state.leader == kNoNode);
  if (state.replicas.size() == 1) return {.best = state.replicas};
  LogComparison comparison;
  ReplicaLogs logs;
  Replicas incomparable, unloadable;
  for (const NodeId id : state.replicas) {
    const metadata::BrokerRegistration* broker = context.image.cluster.Broker(id);
    if (broker == nullptr) continue;
    const LeaderlessLog* log = context.log_reports.Find(*broker, partition);
    if (context.log_reports.CannotReport(*broker)) {
      incomparable.push_back(id);
    } else if (log == nullptr) {
      comparison.awaited.push_back(id);
    } else if (log->log_end_offset < 0) {
      unloadable.push_back(id);
    } else {
      logs.emplace_back(id, *log);
    }
  }
  const Replicas& last_leader = state.isr.empty() ? state.last_known_elr : state.isr;
  // The administrator gave up the brokers that were absent from a recovery of the quorum. They are still awaited
  // unless a replica that was last known to be complete has survived.
  if (std::ranges::any_of(logs, [&](const auto& each) { return Contains(last_leader, each.first); })) {
    const auto lost = std::ranges::remove_if(comparison.awaited, [&](NodeId id) {
      return metadata::IsPresumedLost(*context.image.cluster.Broker(id));
    });
    comparison.awaited.erase(lost.begin(), lost.end());
  }
  const auto unneeded = std::ranges::remove_if(comparison.awaited, [&](NodeId id) {
    const metadata::BrokerRegistration& broker = *context.image.cluster.Broker(id);
    // Any other replica is about to report its log.
    const bool is_absent = broker.fenced || !HasOnlineDirectory(context.image, id, state.DirectoryOf(id));
    return is_absent && IsProvenOutOfSync(broker, partition, logs);
  });
  comparison.awaited.erase(unneeded.begin(), unneeded.end());
  // A log that cannot be loaded is no intact copy, but an administrator may be able to save most of its records.
  // The election therefore proceeds without such logs only if they are a minority.
  if (2 * unloadable.size() >= state.replicas.size())
    comparison.awaited.insert(comparison.awaited.end(), unloadable.begin(), unloadable.end());
  IgnoreContradictedBatches(partition, logs);
  RankLogs(logs, comparison);
  if (incomparable.empty()) return comparison;

  if (last_leader.size() != 1) {
    comparison.best.clear();
  } else if (Contains(incomparable, last_leader.front())) {
    comparison.best = last_leader;
  } else if (std::ranges::all_of(logs, [](const auto& each) { return each.second.log_end_offset == 0; })) {
    comparison.best = incomparable;
  }
  return comparison;
}

std::vector<std::string> DescribeWaitingPartitions(const DecisionContext& context) {
  struct Waiting {
    std::vector<std::string> names;
    size_t count = 0;
  };
  std::map<std::string, Waiting> by_reason;
  const auto waits = [](const PartitionRegistration& partition) {
    return partition.leader == kNoNode && partition.replicas.size() > 1;
  };
  VisitPartitions(context, waits, [&](const PartitionView& partition) {
    Waiting& waiting = by_reason[ReasonForWaiting(context, partition)];
    if (++waiting.count <= kMaxNamedPartitions)
      waiting.names.push_back(fmt::format("{}-{}", partition.topic.name, partition.index.value()));
    return true;
  });
  std::vector<std::string> sentences;
  for (const auto& [reason, waiting] : by_reason) {
    const size_t others = waiting.count - waiting.names.size();
    sentences.push_back(fmt::format("There is no leader for {}{}. {}", fmt::join(waiting.names, ", "),
                                    others == 0 ? "" : fmt::format(" and {} more", others), reason));
  }
  return sentences;
}

}  // namespace dohle::controller
