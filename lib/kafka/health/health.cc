#include "lib/kafka/health/health.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "lib/base/byte_size_text.h"
#include "lib/base/check.h"
#include "lib/base/count_text.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/min_in_sync.h"
#include "lib/kafka/user_first_count.h"
#include "lib/kafka/volume_reserve.h"

namespace dohle::kafka::health {
namespace {

using Mode = Deployment::Mode;

const Broker* FindObservedBroker(const Observation& observation, NodeId id) {
  const auto found = std::ranges::lower_bound(observation.brokers, id, {}, &Broker::id);
  return found != observation.brokers.end() && found->id == id ? &*found : nullptr;
}

bool IsFull(const LogDir& dir) { return dir.online && IsVolumeFull(dir.total_bytes, dir.free_bytes); }

bool IsLedFromFullDir(const Broker& leader, const Partition& partition) {
  if (partition.leader_dir < 0 || partition.leader_dir >= std::ssize(leader.log_dirs))
    return std::ranges::any_of(leader.log_dirs, IsFull);
  return IsFull(leader.log_dirs[static_cast<size_t>(partition.leader_dir)]);
}

bool IsBelowMinInSync(const Topic& topic, const Partition& partition) {
  if (partition.leader == kNoNode || !topic.min_in_sync || HasDisposableRecords(topic.name)) return false;
  const int32_t replicas = CountEstablishedReplicas(partition.replicas, partition.adding);
  return std::ssize(partition.in_sync) < EffectiveMinInSync(*topic.min_in_sync, replicas);
}

// Counts the partitions that have one problem, and remembers the first names of those that the count shows.
class AffectedPartitions {
 public:
  void Add(const Topic& topic, const Partition& partition) {
    constexpr int64_t kMaxNames = 3;
    const bool named_internal_topics = count_.only_internal();
    count_.Add(topic.name);
    if (named_internal_topics && !count_.only_internal()) names_.clear();
    if (std::ssize(names_) < std::min(count(), kMaxNames))
      names_.push_back(fmt::format("{}-{}", topic.name, partition.index));
  }

  int64_t count() const { return count_.shown(); }

  // Returns a sentence such as "4 partitions have no leader: a-0, a-1, b-0 and 1 more."
  std::string Sentence(std::string_view what) const {
    const int64_t others = count() - std::ssize(names_);
    return fmt::format("{} {} {}: {}{}.{}", count_.Text("partition"), count() == 1 ? "has" : "have", what,
                       fmt::join(names_, ", "), others > 0 ? fmt::format(" and {} more", others) : "",
                       count_.total() > count() ? " Internal topics are affected too." : "");
  }

 private:
  UserFirstCount count_;
  std::vector<std::string> names_;
};

class Assessor {
 public:
  Assessor(const Observation& observation, const Deployment& deployment)
      : observed_(observation), deployment_(deployment) {}

  Assessment Run() {
    if (!observed_.status.ok()) {
      Add({.kind = ProblemKind::kUnreachable,
           .text = "No broker responds.",
           .next_step = fmt::format("Run {} to find the cause.", Command(managed() ? "status" : "doctor")),
           .stops_writes = true,
           .stops_reads = true});
    } else {
      if (observed_.stale()) {
        AddMissingQuorum();
      } else {
        for (const MissingInternalTopic& topic : observed_.missing_internal_topics) AddInternalTopic(topic);
        AddPartitions();
        AddHangingTransactions();
      }
      for (const Broker& broker : observed_.brokers) AddBroker(broker);
      AddRacks();
      AddVoters();
      AddLosses();
    }
    std::ranges::stable_sort(result_.problems, {}, &Problem::kind);
    Conclude();
    return std::move(result_);
  }

 private:
  bool managed() const { return deployment_.mode != Mode::kPlain; }
  void Add(Problem problem) { result_.problems.push_back(std::move(problem)); }

  std::string Command(std::string_view words) const {
    return fmt::format("`{} {}{}`", deployment_.program, words, deployment_.flags);
  }
  std::string NodeAdvice(NodeId id, std::string_view without_operator) const {
    if (!managed()) return std::string(without_operator);
    return fmt::format("Run {} to see what the operator is doing, and {} to read the node's log.",
                       Command("status"),
                       Command(fmt::format("logs {} {}", deployment_.cluster, id.value())));
  }

  void AddMissingQuorum() {
    // A write waits for every in-sync replica, and only a controller can remove a dead one.
    Add({.kind = ProblemKind::kNoQuorum,
         .text = "The metadata quorum has no leader, so writes that need a failed broker cannot continue.",
         .next_step = managed() ? fmt::format("Run {} to see which voters are missing.", Command("status"))
                                : "Start a majority of the controllers, and check the network between them.",
         .stops_writes = true});
  }

  std::string FullVolumeAdvice(NodeId broker) const {
    std::string advice =
        managed() ? "Raise its size in spec.storage.volumes, or lower retention.ms in the spec.config of a "
                    "Topic. Deleting a Topic frees no space during its grace period, so set its "
                    "spec.deletionGracePeriodSeconds to 0 first."
                  : fmt::format("Enlarge the volume, or lower a topic's retention with {}.",
                                Command("topic alter TOPIC --config retention.ms=MS"));
    std::pair<int64_t, std::string_view> largest;
    for (const Topic& topic : observed_.topics) {
      int64_t bytes = 0;
      for (const Partition& partition : topic.partitions) {
        if (std::ranges::count(partition.replicas, broker) > 0)
          bytes += std::max<int64_t>(partition.bytes, 0);
      }
      if (bytes > largest.first) largest = {bytes, topic.name};
    }
    if (largest.first > 0) advice += fmt::format(" The largest topic on this broker is {}.", largest.second);
    return advice +
           " Records that were set aside keep their space while their partition has no leader or an "
           "unacknowledged loss.";
  }

  void AddBroker(const Broker& broker) {
    const int32_t id = broker.id.value();
    const std::string name =
        fmt::format("Broker {}{}{}", id, broker.address.empty() ? "" : " at ", broker.address);
    if (broker.state == BrokerState::kFenced) {
      const std::string advice =
          fmt::format("Start it. If it has left permanently, move its replicas and run {}.",
                      Command(fmt::format("cluster unregister {}", id)));
      Add({ProblemKind::kOfflineBroker, name + " is offline.", NodeAdvice(broker.id, advice), broker.id});
    } else if (broker.state == BrokerState::kSilent) {
      const bool leads = unusable_leaders_.contains(broker.id);
      Add({ProblemKind::kSilentBroker, name + " does not respond.",
           NodeAdvice(broker.id,
                      "Check that it is running, and that clients can reach its advertised address."),
           broker.id, 1, leads, leads});
    }
    for (const LogDir& dir : broker.log_dirs) {
      if (!dir.online) {
        Add({ProblemKind::kOfflineLogDir,
             fmt::format("The log directory {} of broker {} is offline.", dir.path, id),
             NodeAdvice(broker.id, "Repair or replace the disk, and restart the broker."), broker.id});
      } else if (IsFull(dir)) {
        Add({ProblemKind::kFullLogDir,
             fmt::format("The volume of broker {} at {} ({}) is full, so the broker refuses new records.", id,
                         dir.path, BytesText(static_cast<double>(dir.total_bytes))),
             FullVolumeAdvice(broker.id), broker.id, 1, unusable_leaders_.contains(broker.id)});
      }
    }
  }

  void AddRacks() {
    std::map<std::string_view, int64_t> offline;
    for (const Broker& broker : observed_.brokers) ++offline[broker.rack];
    for (const Broker& broker : observed_.brokers) {
      if (broker.state != BrokerState::kFenced || broker.rack.empty()) offline.erase(broker.rack);
    }
    for (const auto& [rack, brokers] : offline) {
      if (brokers < 2) continue;
      Add({ProblemKind::kOfflineRack, fmt::format("All {} brokers in rack {} are offline.", brokers, rack),
           "Check the machines of that rack, and stop no other broker until it is back.", kNoNode, brokers});
    }
  }

  void AddVoters() {
    for (const Voter& voter : observed_.quorum.voters) {
      if (FollowsLeader(voter)) continue;
      Add({ProblemKind::kLaggingVoter,
           fmt::format("Controller {} is down or lags behind the metadata quorum.", voter.id.value()),
           NodeAdvice(voter.id, "Start it, or check its log and its network."), voter.id});
    }
  }

  void AddInternalTopic(const MissingInternalTopic& topic) {
    const int32_t brokers = CountBrokersForNewReplicas(observed_);
    if (topic.replication_factor <= brokers) return;
    const bool for_groups = topic.name == kConsumerOffsetsTopic;
    const std::string_view client = for_groups                             ? "group"
                                    : topic.name == kTransactionStateTopic ? "transaction"
                                                                           : "share group";
    // Many small clusters use neither transactions nor share groups, and therefore leave their settings alone.
    if (!for_groups && topic.is_default) {
      remarks_ += fmt::format(" To use {}s, lower {} first.", client, topic.setting);
      return;
    }
    const bool has_cordons = brokers < std::ssize(observed_.brokers);
    Add({.kind = ProblemKind::kTooFewBrokers,
         .text =
             fmt::format("No {} can start, because {} is {}, but only {} can take a replica of {}.", client,
                         topic.setting, topic.replication_factor, CountText(brokers, "broker"), topic.name),
         .next_step =
             fmt::format("{} brokers, or lower {} {}.", has_cordons ? "Uncordon or add" : "Add",
                         topic.setting, managed() ? "in spec.config" : "on all brokers and restart them"),
         .stops_reads = for_groups});
  }

  void AddPartitions() {
    AffectedPartitions offline, refilling, refusing, below_min, lagging, incomplete;
    std::set<int32_t> awaited;
    for (const Topic& topic : observed_.topics) {
      for (const Partition& partition : topic.partitions) {
        const PartitionState state = StateOf(observed_, topic, partition);
        const bool under_replicated = IsUnderReplicated(partition);
        if (under_replicated) incomplete.Add(topic, partition);
        if (state == PartitionState::kOffline) {
          offline.Add(topic, partition);
          for (const NodeId id : partition.replicas) awaited.insert(id.value());
          continue;
        }
        if (state == PartitionState::kLeaderSilent || state == PartitionState::kLeaderFull)
          unusable_leaders_.insert(partition.leader);
        if (state == PartitionState::kRefillPending) refilling.Add(topic, partition);
        if (state == PartitionState::kLeaderNotServing) refusing.Add(topic, partition);
        if (IsBelowMinInSync(topic, partition)) below_min.Add(topic, partition);
        if (under_replicated && observed_.reassignments_known) lagging.Add(topic, partition);
      }
    }
    std::erase_if(awaited, [this](int32_t id) {
      const Broker* broker = FindObservedBroker(observed_, NodeId(id));
      return broker != nullptr && broker->state != BrokerState::kFenced;
    });
    const auto add = [this](ProblemKind kind, const AffectedPartitions& affected, std::string_view what,
                            std::string next_step) {
      if (affected.count() == 0) return;
      Add({kind, affected.Sentence(what), std::move(next_step), kNoNode, affected.count(),
           kind <= ProblemKind::kBelowMinInSync, kind < ProblemKind::kBelowMinInSync});
    };
    add(ProblemKind::kOfflinePartitions, offline, "no leader",
        awaited.empty()
            ? "Check the logs and the volumes of the brokers that have the replicas."
            : fmt::format(
                  "The election is waiting for broker {}, which may have records that no other replica "
                  "has. Bring {} back.",
                  fmt::join(awaited, " and broker "), awaited.size() == 1 ? "it" : "them"));
    add(ProblemKind::kRefillPending, refilling, "a leader that must first copy records from the bucket",
        "Wait for the copy. If it does not finish, make sure that the brokers can reach the bucket.");
    add(ProblemKind::kLeaderNotServing, refusing, "a leader that refuses clients",
        "Check the leader's log. It may be loading the partition, or copying records from the bucket.");
    add(ProblemKind::kBelowMinInSync, below_min,
        "fewer in-sync replicas than min.insync.replicas, so writes with acks=all fail",
        "Bring back the brokers that are down or behind. If they are running, check their logs.");
    add(ProblemKind::kUnderReplicated, lagging, "a replica that is not in sync",
        fmt::format("If they do not catch up, find them with {}, and check the logs of their brokers.",
                    Command("topic describe --under-replicated")));
    result_.offline_partitions = offline.count();
    result_.below_min_in_sync_partitions = below_min.count();
    result_.under_replicated_partitions = incomplete.count();
  }

  void AddHangingTransactions() {
    const std::vector<HangingTransaction>& hanging = observed_.hanging_transactions;
    if (hanging.empty()) return;
    const auto& [partition, offset] = hanging.front();
    const std::string others = hanging.size() == 1 ? "" : fmt::format(" (and {} more)", hanging.size() - 1);
    const std::string abort = fmt::format("transaction abort {} --partition {} --start-offset {}",
                                          partition.topic, partition.partition.value(), offset);
    Add({.kind = ProblemKind::kHangingTransaction,
         .text = fmt::format(
             "A transaction without a coordinator blocks read_committed consumers at offset {} of {}{}.",
             offset, ToString(partition), others),
         .next_step = fmt::format("Run {}. Consumers then skip its records in this partition, even if other "
                                  "partitions have committed theirs.",
                                  Command(abort)),
         .count = std::ssize(hanging),
         .stops_reads = true});
  }

  // Describes the first unacknowledged losses, and counts the others. The unlikely ones come last.
  void AddLosses() {
    constexpr int64_t kMaxDescribed = 10;
    const std::string next_step =
        fmt::format("Run {}, and follow the runbook DohleRecordsLost.", Command("cluster losses"));
    int64_t described = 0, others = 0;
    for (const MergedLoss& merged : MergeLosses(observed_.losses)) {
      const Loss& first = merged.entries.front();
      if (first.acknowledged()) continue;
      const auto certain = std::ranges::find_if(merged.entries, &Loss::is_certain);
      if (++described > kMaxDescribed) {
        others += first.count;
      } else {
        Add({ProblemKind::kLostRecords, DescribeLoss(merged.is_certain ? *certain : first), next_step,
             kNoNode, first.count});
      }
    }
    if (others > 0)
      Add({ProblemKind::kLostRecords, fmt::format("There are {} more.", others), next_step, kNoNode, others});
  }

  void Conclude() {
    const std::vector<Problem>& problems = result_.problems;
    if (problems.empty() && !observed_.failures.empty()) {
      result_.summary = "The health of the cluster is unknown, because a part of its state cannot be read.";
      result_.next_step = Message(observed_.failures.front());
      return;
    }
    if (problems.empty()) {
      UserFirstCount partitions;
      for (const Topic& topic : observed_.topics) partitions.Add(topic.name, std::ssize(topic.partitions));
      result_.verdict = Verdict::kHealthy;
      result_.summary = fmt::format("The cluster is healthy, with {} and {}.{}",
                                    CountText(std::ssize(observed_.brokers), "broker"),
                                    CountText(partitions.user(), "partition"), remarks_);
      return;
    }
    const Problem& cause = problems.front();
    DOHLE_CHECK(!cause.text.empty() && !cause.next_step.empty());
    const auto stops_clients = [](const Problem& problem) {
      return problem.stops_writes || problem.stops_reads;
    };
    const bool outage = std::ranges::any_of(problems, stops_clients);
    result_.verdict = outage ? Verdict::kUnavailable : Verdict::kDegraded;
    result_.next_step = cause.next_step;
    result_.summary = cause.text;
    if (cause.kind == ProblemKind::kLostRecords) {
      result_.summary = "Records were lost, and the loss is not acknowledged yet.";
    } else if (!stops_clients(cause) && (outage || observed_.failures.empty())) {
      result_.summary[0] = absl::ascii_tolower(static_cast<unsigned char>(cause.text[0]));
      result_.summary.insert(
          0, outage ? "Some partitions refuse clients, and " : "All partitions serve clients, but ");
    }
  }

  const Observation& observed_;
  const Deployment& deployment_;
  Assessment result_;
  std::string remarks_;                // The sentences that follow the summary of a healthy cluster.
  std::set<NodeId> unusable_leaders_;  // The brokers that lead a partition although they are silent or full.
};

}  // namespace

std::string_view ProblemName(ProblemKind kind) {
  static constexpr std::string_view kNames[] = {
      "unreachable",       "no_quorum",           "offline_rack",     "offline_broker",
      "silent_broker",     "offline_log_dir",     "full_log_dir",     "lagging_voter",
      "too_few_brokers",   "offline_partitions",  "refill_pending",   "leader_not_serving",
      "below_min_in_sync", "hanging_transaction", "under_replicated", "lost_records"};
  static_assert(std::size(kNames) == static_cast<size_t>(ProblemKind::kLostRecords) + 1);
  return kNames[static_cast<size_t>(kind)];
}

std::string_view BrokerStateName(BrokerState state) {
  static constexpr std::string_view kNames[] = {"online", "offline", "silent", "unknown"};
  static_assert(std::size(kNames) == static_cast<size_t>(BrokerState::kUnknown) + 1);
  return kNames[static_cast<size_t>(state)];
}

Assessment Assess(const Observation& observation, const Deployment& deployment) {
  return Assessor(observation, deployment).Run();
}

int32_t CountBrokersForNewReplicas(const Observation& observation) {
  return static_cast<int32_t>(std::ranges::count_if(observation.brokers, [](const Broker& broker) {
    return broker.log_dirs.empty() || !std::ranges::all_of(broker.log_dirs, &LogDir::cordoned);
  }));
}

bool FollowsLeader(const Voter& voter) {
  constexpr int64_t kMaxLagMs = 10'000;
  return voter.ms_since_caught_up >= 0 && voter.ms_since_caught_up <= kMaxLagMs;
}

bool IsUnderReplicated(const Partition& partition) {
  return std::ssize(partition.in_sync) < CountEstablishedReplicas(partition.replicas, partition.adding);
}

PartitionState StateOf(const Observation& observation, const Topic& topic, const Partition& partition) {
  if (observation.stale()) return PartitionState::kUnknown;
  if (partition.leader == kNoNode) return PartitionState::kOffline;
  const Broker* leader = FindObservedBroker(observation, partition.leader);
  if (leader != nullptr && leader->state == BrokerState::kSilent) return PartitionState::kLeaderSilent;
  if (partition.response == LeaderResponse::kRefills) return PartitionState::kRefillPending;
  if (partition.response == LeaderResponse::kRefuses) return PartitionState::kLeaderNotServing;
  if (leader != nullptr && IsLedFromFullDir(*leader, partition)) return PartitionState::kLeaderFull;
  if (IsBelowMinInSync(topic, partition)) return PartitionState::kBelowMinInSync;
  return IsUnderReplicated(partition) ? PartitionState::kUnderReplicated : PartitionState::kHealthy;
}

std::string_view DescribeState(PartitionState state) {
  static constexpr std::string_view kPhrases[] = {"is healthy",
                                                  "is in an unknown state",
                                                  "has a replica that is not in sync",
                                                  "has fewer in-sync replicas than min.insync.replicas",
                                                  "is led by a broker with a full volume",
                                                  "has a leader that refuses clients",
                                                  "waits for records from the bucket",
                                                  "is led by a broker that does not respond",
                                                  "has no leader"};
  static_assert(std::size(kPhrases) == static_cast<size_t>(PartitionState::kOffline) + 1);
  return kPhrases[static_cast<size_t>(state)];
}

}  // namespace dohle::kafka::health
