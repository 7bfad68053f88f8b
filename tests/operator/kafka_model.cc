#include "tests/operator/kafka_model.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <variant>

#include "lib/env/sleep.h"
#include "lib/kafka/client/kafka_status.h"

namespace dohle::tests {

using reconcile::Replicas;

namespace {

bool Has(const std::vector<int32_t>& ids, int32_t id) {
  return std::find(ids.begin(), ids.end(), id) != ids.end();
}

Replicas ToReplicas(const std::vector<int32_t>& ids) {
  Replicas replicas;
  for (const int32_t id : ids) replicas.push_back(NodeId(id));
  return replicas;
}

}  // namespace

DirectoryId KafkaModel::DirectoryOf(int32_t id) const {
  return {static_cast<uint64_t>(id) + 1, brokers_.at(id).disk};
}

void KafkaModel::Start(int32_t id, const std::set<int32_t>& first_voters, Roles roles) {
  Broker& broker = brokers_[id];
  const bool fresh = broker.disk == 0;
  if (fresh) broker.disk = ++disks_;
  if (!broker.runs) broker.started_at = executor_.clock().Now();
  if (!fresh && !broker.runs)
    broker.caught_up_at = executor_.clock().Now() + absl::Milliseconds(200 + random_.Below(2000));
  broker.permit_until_ms = 0;
  if (std::exchange(broker.needs_refill, false))
    broker.full_at = executor_.clock().Now() + absl::Milliseconds(1000 + random_.Below(5000));
  broker.runs = true;
  broker.registered = roles.broker;
  broker.controller = roles.controller;
  if (!roles.controller && voters_.contains(id))
    violations_.push_back(fmt::format("voter {} runs without being a controller", id));
  broker.cordoned = cordons_.contains(id);
  if (!fresh || !first_voters.contains(id)) return;
  if (!voters_.empty() && voters_.contains(id) && voters_.at(id) != DirectoryOf(id))
    violations_.push_back(fmt::format("voter {} was formatted again as an initial voter", id));
  voters_[id] = DirectoryOf(id);
}

void KafkaModel::Shutdown(int32_t id) {
  if (!brokers_[id].runs) return;
  const std::string needed = must_serve_ ? StopBlocker(id, /*permits=*/false) : "";
  if (!needed.empty()) violations_.push_back(fmt::format("{} is stopped: {}", id, needed));
  Fail(id);
}

void KafkaModel::Fail(int32_t id) {
  if (std::exchange(brokers_[id].runs, false)) brokers_[id].ended_at = executor_.clock().Now();
}

std::string KafkaModel::StopBlocker(int32_t id, bool permits) const {
  const auto holds_permit = [&, now_ms = executor_.clock().WallTimeMs()](int32_t other) {
    return permits && brokers_.at(other).permit_until_ms > now_ms;
  };
  const auto stays = [&](int32_t other) { return other != id && !holds_permit(other); };
  const bool alone = std::none_of(brokers_.begin(), brokers_.end(), [&](const auto& other) {
    return other.first != id && holds_permit(other.first);
  });
  for (const Partition& partition : partitions_) {
    if (!InSync(id, partition)) continue;
    const auto left = static_cast<int32_t>(
        std::count_if(partition.replicas.begin(), partition.replicas.end(),
                      [&](int32_t other) { return stays(other) && InSync(other, partition); }));
    const auto replicas = static_cast<int32_t>(partition.replicas.size());
    if (left >= partition.min_in_sync) continue;
    if (replicas <= partition.min_in_sync && left == replicas - 1 && alone) continue;
    return fmt::format("{}-{} would keep {} replicas in sync of {}", partition.topic, partition.index, left,
                       partition.min_in_sync);
  }
  if (!voters_.contains(id) || !Votes(id, voters_.at(id))) return "";
  size_t left = 0;
  for (const auto& [voter, directory] : voters_) left += stays(voter) && Votes(voter, directory) ? 1 : 0;
  const size_t all = voters_.size();
  if (left > all / 2 || (all <= 2 && left == all - 1 && alone)) return "";
  return fmt::format("{} of {} voters would be left", left, all);
}

void KafkaModel::Wipe(int32_t id) {
  brokers_[id].disk = 0;
  if (Holds(id))
    violations_.push_back(fmt::format("the disk of broker {} was deleted while it held replicas", id));
}

bool KafkaModel::IsFullyCopied(int32_t id, const Partition& partition) const {
  const Broker& broker = brokers_.at(id);
  const env::MonotonicTime now = executor_.clock().Now();
  return broker.runs && now >= broker.full_at && now >= broker.caught_up_at && !Has(partition.adding, id);
}

bool KafkaModel::InSync(int32_t id, const Partition& partition) const {
  if (IsFullyCopied(id, partition)) return true;
  const Broker& broker = brokers_.at(id);
  if (!broker.runs || executor_.clock().Now() < broker.full_at || Has(partition.adding, id)) return false;
  // If all replicas were down, no records were written that this one could have missed.
  return std::none_of(partition.replicas.begin(), partition.replicas.end(),
                      [&](int32_t other) { return IsFullyCopied(other, partition); });
}

void KafkaModel::ReplaceDisk(int32_t id) {
  for (const Partition& partition : partitions_) {
    if (!Has(partition.replicas, id)) continue;
    const bool elsewhere =
        std::any_of(partition.replicas.begin(), partition.replicas.end(),
                    [&](int32_t other) { return other != id && InSync(other, partition); });
    if (!elsewhere)
      violations_.push_back(fmt::format("{}-{} has lost its last copy", partition.topic, partition.index));
  }
  Broker& broker = brokers_[id];
  Fail(id);
  broker.disk = 0;
  broker.needs_refill = true;
}

void KafkaModel::CreateTopic(const std::string& name, int32_t partitions, int32_t replicas,
                             int32_t min_in_sync) {
  std::vector<int32_t> usable;
  for (const auto& [id, broker] : brokers_) {
    if (broker.registered && broker.runs && !broker.cordoned) usable.push_back(id);
  }
  for (int32_t index = 0; index < partitions && !usable.empty(); ++index) {
    Partition partition{name, index, {}, {}, {}, min_in_sync};
    for (int32_t i = 0; i < replicas; ++i)
      partition.replicas.push_back(usable.at(static_cast<size_t>(index + i) % usable.size()));
    partitions_.push_back(std::move(partition));
  }
}

void KafkaModel::DeleteTopic(const std::string& name) {
  moves_.clear();  // For simplicity, the reassignments of all other topics are dropped too.
  for (Partition& partition : partitions_) {
    partition.adding.clear();
    partition.removing.clear();
  }
  std::erase_if(partitions_, [&](const Partition& partition) { return partition.topic == name; });
}

std::set<int32_t> KafkaModel::voters() const {
  std::set<int32_t> ids;
  for (const auto& [id, directory] : voters_) ids.insert(id);
  return ids;
}
std::set<int32_t> KafkaModel::registered() const {
  std::set<int32_t> ids;
  for (const auto& [id, broker] : brokers_) {
    if (broker.registered) ids.insert(id);
  }
  return ids;
}
std::set<int32_t> KafkaModel::running() const {
  std::set<int32_t> ids;
  for (const auto& [id, broker] : brokers_) {
    if (broker.runs) ids.insert(id);
  }
  return ids;
}
std::vector<int32_t> KafkaModel::ReplicasOf(const std::string& topic) const {
  std::vector<int32_t> ids;
  for (const Partition& partition : partitions_) {
    if (partition.topic == topic) ids.insert(ids.end(), partition.replicas.begin(), partition.replicas.end());
  }
  std::sort(ids.begin(), ids.end());
  return ids;
}

std::set<int32_t> KafkaModel::controllers() const {
  std::set<int32_t> ids;
  for (const auto& [id, broker] : brokers_) {
    if (broker.runs && broker.controller) ids.insert(id);
  }
  return ids;
}

bool KafkaModel::Votes(int32_t id, DirectoryId directory) const {
  const auto broker = brokers_.find(id);
  return broker != brokers_.end() && broker->second.runs && broker->second.controller &&
         DirectoryOf(id) == directory;
}

bool KafkaModel::HasMajority() const {
  size_t available = 0;
  for (const auto& [id, directory] : voters_) available += Votes(id, directory) ? 1 : 0;
  return !voters_.empty() && available >= voters_.size() / 2 + 1;
}

bool KafkaModel::Holds(int32_t id) const {
  return std::any_of(partitions_.begin(), partitions_.end(),
                     [&](const Partition& partition) { return Has(partition.replicas, id); });
}

void KafkaModel::AdvanceState() {
  const env::MonotonicTime now = executor_.clock().Now();
  std::erase_if(moves_, [&](const Move& move) {
    Partition& partition = partitions_[move.partition];
    const bool available = std::all_of(partition.adding.begin(), partition.adding.end(),
                                       [&](int32_t id) { return brokers_[id].runs; });
    if (move.done > now || !available) return false;
    std::erase_if(partition.replicas, [&](int32_t id) { return Has(partition.removing, id); });
    partition.adding.clear();
    partition.removing.clear();
    return true;
  });
}

env::Task<StatusOr<reconcile::Topology>> KafkaModel::Observe(reconcile::KafkaAddress) {
  co_await env::Sleep(absl::Milliseconds(5));
  AdvanceState();
  if (!HasMajority()) co_return MakeStatus(StatusCode::kUnavailable, "the quorum has no leader");
  reconcile::Topology topology;
  topology.cluster_id = "the-cluster";
  for (const auto& [id, broker] : brokers_) {
    if (!broker.registered) continue;
    reconcile::BrokerInfo info;
    info.id = NodeId(id);
    info.fenced = !broker.runs;
    info.cordoned = broker.runs && broker.cordoned;
    topology.brokers.push_back(std::move(info));
  }
  std::map<std::string, uint32_t> topics;
  for (const Partition& partition : partitions_) {
    const auto [topic, added] = topics.emplace(partition.topic, topology.topics.size());
    if (added) {
      reconcile::TopicInfo& info = topology.topics.emplace_back();
      info.name = partition.topic;
      info.min_in_sync_replicas = partition.min_in_sync;
    }
    reconcile::PartitionInfo info;
    info.topic = topic->second;
    info.index = partition.index;
    info.replicas = ToReplicas(partition.replicas);
    info.adding = ToReplicas(partition.adding);
    info.removing = ToReplicas(partition.removing);
    for (const int32_t id : partition.replicas) {
      if (InSync(id, partition)) info.in_sync.push_back(NodeId(id));
    }
    if (!info.in_sync.empty()) info.leader = info.in_sync.front();
    topology.partitions.push_back(std::move(info));
  }
  topology.quorum = Quorum();
  topology.broker_defaults = defaults_;
  topology.throttled_topics = throttled_topics_;
  co_return topology;
}

reconcile::QuorumInfo KafkaModel::Quorum() const {
  const env::MonotonicTime now = executor_.clock().Now();
  reconcile::QuorumInfo quorum;
  for (const auto& [id, directory] : voters_) {
    if (quorum.leader == kNoNode && Votes(id, directory)) quorum.leader = NodeId(id);
  }
  for (const auto& [id, directory] : voters_) {
    const Broker& voter = brokers_.at(id);
    // The leader is the first running voter. It knows nothing of voters that stopped before it became the
    // leader.
    const bool known =
        NodeId(id) > quorum.leader && brokers_.at(quorum.leader.value()).started_at < voter.ended_at;
    const int64_t gone_ms = known ? absl::ToInt64Milliseconds(now - voter.ended_at) : -1;
    const bool available = Votes(id, directory);
    quorum.voters.push_back({NodeId(id), directory, available ? 100 : -1, available ? 0 : gone_ms});
  }
  for (const auto& [id, broker] : brokers_) {
    const auto voter = voters_.find(id);
    if (!broker.runs || (voter != voters_.end() && voter->second == DirectoryOf(id))) continue;
    quorum.observers.push_back({NodeId(id), DirectoryOf(id), 100, 0});
  }
  for (const auto& [id, directory] : removed_) {
    const Broker& broker = brokers_.at(id);
    if (broker.runs && DirectoryOf(id) == directory) continue;
    const int64_t gone_ms = absl::ToInt64Milliseconds(now - broker.ended_at);
    quorum.observers.push_back({NodeId(id), directory, 90, gone_ms});
  }
  return quorum;
}

env::Task<reconcile::CanaryResult> KafkaModel::RunCanaryProbe(reconcile::KafkaAddress, int32_t) {
  co_await env::Sleep(absl::Milliseconds(5));
  reconcile::CanaryResult probe_result;
  if (canary_error_.empty()) {
    probe_result.longest = absl::Milliseconds(5);
  } else {
    probe_result.status = MakeStatus(StatusCode::kUnavailable, "{}", canary_error_);
  }
  co_return probe_result;
}

env::Task<Status> KafkaModel::Execute(reconcile::KafkaAddress, reconcile::KafkaAction action) {
  co_await env::Sleep(absl::Milliseconds(10));
  AdvanceState();
  const auto happens = [&](double chance) {
    return random_.Below(1000) < static_cast<uint64_t>(chance * 1000);
  };
  if (happens(fails_before_)) co_return MakeStatus(StatusCode::kUnavailable, "the request was lost");
  if (!HasMajority()) co_return MakeStatus(StatusCode::kUnavailable, "the quorum has no leader");
  Status done = std::visit([this](const auto& step) { return Do(step); }, action);
  if (happens(fails_after_)) co_return MakeStatus(StatusCode::kDeadlineExceeded, "the response was lost");
  co_return done;
}

Status KafkaModel::Do(const reconcile::ReassignPartitions& action) {
  for (const auto& wanted : action.moves) {
    for (size_t i = 0; i < partitions_.size(); ++i) {
      Partition& partition = partitions_[i];
      if (partition.topic != wanted.topic || partition.index != wanted.partition) continue;
      std::erase_if(moves_, [&](const Move& move) { return move.partition == i; });
      std::erase_if(partition.replicas, [&](int32_t id) { return Has(partition.adding, id); });
      partition.adding.clear();
      partition.removing.clear();
      if (wanted.replicas.empty()) continue;
      std::vector<int32_t> target;
      for (const NodeId id : wanted.replicas) target.push_back(id.value());
      if (target.size() < partition.replicas.size())
        violations_.push_back(fmt::format("{}-{} loses replicas", partition.topic, partition.index));
      for (const int32_t id : partition.replicas) {
        if (!Has(target, id)) partition.removing.push_back(id);
      }
      for (const int32_t id : target) {
        if (!Has(partition.replicas, id)) partition.adding.push_back(id);
      }
      for (const int32_t id : partition.removing) target.push_back(id);
      partition.replicas = target;
      moves_.push_back({i, executor_.clock().Now() + absl::Milliseconds(500 + random_.Below(4000))});
    }
  }
  return OkStatus();
}

Status KafkaModel::Do(const reconcile::UpdateFeature& action) {
  reconcile::FeatureInfo& info = features_[action.feature];
  if (action.level < info.level || action.level > info.max)
    violations_.push_back(fmt::format("{} to {}", action.feature, action.level));
  info.level = action.level;
  return OkStatus();
}

Status KafkaModel::Do(const reconcile::AlterConfigs& action) {
  const auto set = [](const auto& change, const std::string& key, std::map<std::string, std::string>* in) {
    in->erase(key);
    if (change.value) in->emplace(key, *change.value);
  };
  for (const auto& change : action.changes) {
    if (change.kind == reconcile::AlterConfigs::Kind::kTopic) {
      if (change.key == reconcile::kThrottledReplicas) set(change, change.name, &throttled_topics_);
      continue;
    }
    if (change.name.empty()) {
      set(change, change.key, &defaults_);
      continue;
    }
    const int32_t id = std::stoi(change.name);
    if (change.key == "dohle.restart.permit.until.ms") {
      if (!StopBlocker(id, /*permits=*/true).empty()) {
        const auto refused = static_cast<int16_t>(kafka::ErrorCode::kPolicyViolation);
        return kafka::client::StatusFromKafka(refused);
      }
      permitted_.insert(id);
      brokers_[id].permit_until_ms = std::stoll(change.value.value_or("0"));
    }
    if (change.key != "cordoned.log.dirs") continue;
    if (change.value) {
      cordons_[id] = *change.value;
    } else {
      cordons_.erase(id);
    }
    if (brokers_[id].runs) brokers_[id].cordoned = change.value.has_value();
  }
  return OkStatus();
}

Status KafkaModel::Do(const reconcile::AddVoter& action) {
  const int32_t id = action.id.value();
  if (voters_.contains(id)) return MakeStatus(StatusCode::kAlreadyExists, "DUPLICATE_VOTER");
  // A real leader knows the old directory ID and finds the node alive, so it would accept this mismatch.
  if (brokers_[id].runs && removed_.contains(id) && removed_.at(id) == action.directory &&
      DirectoryOf(id) != action.directory) {
    violations_.push_back(fmt::format("voter {} was added with a deleted disk", id));
  }
  if (!brokers_[id].runs || !brokers_[id].controller || DirectoryOf(id) != action.directory)
    return MakeStatus(StatusCode::kDeadlineExceeded, "the node has not caught up");
  voters_[id] = action.directory;
  return OkStatus();
}

Status KafkaModel::Do(const reconcile::RemoveVoter& action) {
  const auto voter = voters_.find(action.id.value());
  if (voter == voters_.end() || voter->second != action.directory)
    return MakeStatus(StatusCode::kNotFound, "VOTER_NOT_FOUND");
  removed_[voter->first] = voter->second;
  voters_.erase(voter);
  if (!HasMajority())
    violations_.push_back(
        fmt::format("removing voter {} left the quorum without a majority", action.id.value()));
  return OkStatus();
}

Status KafkaModel::Do(const reconcile::UnregisterBroker& action) {
  Broker& broker = brokers_[action.id.value()];
  if (broker.runs) return MakeStatus(StatusCode::kFailedPrecondition, "the broker is still running");
  if (Holds(action.id.value()))
    violations_.push_back(
        fmt::format("broker {} was unregistered while it held replicas", action.id.value()));
  broker.registered = false;
  return OkStatus();
}

}  // namespace dohle::tests
