#include "broker/controller/placement.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "broker/controller/replica_lists.h"
#include "lib/base/check.h"

namespace dohle::controller {
namespace {

template <typename T>
void Shuffle(std::vector<T>* items, env::Random& random) {
  for (size_t i = items->size(); i > 1; --i) std::swap((*items)[i - 1], (*items)[random.Below(i)]);
}

// Returns brokers in round-robin order, each at most once per round. Every round starts one position later.
class Ring {
 public:
  void Add(NodeId broker) { brokers_.push_back(broker); }
  void Begin(env::Random& random) {
    if (!brokers_.empty()) start_ = random.Below(brokers_.size());
  }
  void Reshuffle(env::Random& random) { Shuffle(&brokers_, random); }
  std::optional<NodeId> Next(size_t round) {
    if (brokers_.empty()) return std::nullopt;
    if (round != round_) {
      round_ = round;
      taken_ = 0;
      start_ = (start_ + 1) % brokers_.size();
    }
    if (taken_ == brokers_.size()) return std::nullopt;
    return brokers_[(start_ + taken_++) % brokers_.size()];
  }

 private:
  std::vector<NodeId> brokers_;
  size_t start_ = 0;
  size_t taken_ = 0;
  size_t round_ = 0;
};

struct Rack {
  Ring unfenced;
  Ring fenced;

  std::optional<NodeId> Next(size_t round) {
    const std::optional<NodeId> broker = unfenced.Next(round);
    return broker.has_value() ? broker : fenced.Next(round);
  }
};

class Racks {
 public:
  Racks(const std::vector<UsableBroker>& brokers, env::Random& random) : random_(random) {
    std::map<std::optional<std::string>, Rack> by_name;
    for (const UsableBroker& broker : brokers) {
      Rack& rack = by_name[broker.rack];
      (broker.fenced ? rack.fenced : rack.unfenced).Add(broker.id);
      if (!broker.fenced) ++unfenced_;
    }
    for (auto& [name, rack] : by_name) {
      rack.fenced.Begin(random);
      rack.unfenced.Begin(random);
      racks_.push_back(std::move(rack));
    }
    for (size_t i = 0; i < racks_.size(); ++i) order_.push_back(i);
    if (!racks_.empty()) start_ = random.Below(racks_.size());
  }

  // The caller must have checked that there are enough brokers and that at least one is unfenced.
  metadata::Replicas Place(int16_t replication_factor) {
    DOHLE_CHECK(unfenced_ > 0);
    MaybeReshuffle();
    if (start_ == order_.size()) start_ = 0;
    metadata::Replicas replicas;
    const size_t leader_rack = PlaceLeader(&replicas);
    // The leader already occupies its rack in the first pass over the racks.
    bool skip_leader_rack = true;
    for (size_t at = start_; replicas.size() < static_cast<size_t>(replication_factor);
         at = (at + 1) % order_.size()) {
      if (skip_leader_rack && at == leader_rack) {
        skip_leader_rack = false;
        continue;
      }
      if (const std::optional<NodeId> broker = At(at).Next(round_); broker.has_value())
        replicas.push_back(*broker);
    }
    DOHLE_CHECK(AreDistinct(replicas));
    ++round_;
    ++start_;
    return replicas;
  }

 private:
  Rack& At(size_t position) { return racks_[order_[position]]; }

  // The leader must be an unfenced broker.
  size_t PlaceLeader(metadata::Replicas* replicas) {
    for (size_t at = start_;; at = (at + 1) % order_.size()) {
      if (const std::optional<NodeId> broker = At(at).unfenced.Next(round_); broker.has_value()) {
        replicas->push_back(*broker);
        return at;
      }
    }
  }

  // Without a reshuffle, the pattern would repeat after as many partitions as there are unfenced brokers.
  void MaybeReshuffle() {
    if (round_ != unfenced_ || unfenced_ <= 1) return;
    round_ = 0;
    Shuffle(&order_, random_);
    for (Rack& rack : racks_) {
      rack.fenced.Reshuffle(random_);
      rack.unfenced.Reshuffle(random_);
    }
  }

  env::Random& random_;
  std::vector<Rack> racks_;
  std::vector<size_t> order_;
  size_t start_ = 0;
  size_t round_ = 0;
  size_t unfenced_ = 0;
};

// Places one partition after another on the brokers that have the least of one topic.
class TopicShares {
 public:
  TopicShares(std::vector<UsableBroker> brokers, const Placement& existing, env::Random& random) {
    // The order decides ties, which must not favour the same broker in every topic.
    Shuffle(&brokers, random);
    std::map<std::optional<std::string>, size_t> racks;
    std::map<NodeId, size_t> positions;
    for (const UsableBroker& broker : brokers) {
      positions[broker.id] = shares_.size();
      shares_.push_back(
          {broker.id, racks.try_emplace(broker.rack, racks.size()).first->second, broker.fenced});
    }
    rack_count_ = racks.size();
    for (const metadata::Replicas& replicas : existing) {
      for (const NodeId id : replicas) {
        const auto position = positions.find(id);
        if (position == positions.end()) continue;
        ++shares_[position->second].replicas;
        shares_[position->second].leaders += id == replicas.front();
      }
    }
  }

  // The caller must have checked that there are enough brokers and that at least one is unfenced.
  metadata::Replicas Place(int16_t replication_factor, int32_t min_isr) {
    metadata::Replicas replicas;
    std::vector<int32_t> in_rack(rack_count_);
    int32_t unfenced = 0;
    // The brokers that the partition uses move to the front, so that the search skips them.
    for (auto next = shares_.begin(); std::ssize(replicas) < replication_factor; ++next) {
      DOHLE_CHECK(next != shares_.end());
      const auto as_leader = [](const Share& s) { return std::tuple(s.fenced, s.leaders, s.replicas); };
      // A broker with few leaders will get its replicas as a leader, so it comes last among equals.
      const auto as_follower = [&](const Share& s) {
        return std::tuple(s.fenced && unfenced < min_isr, in_rack[s.rack], s.fenced, s.replicas, -s.leaders);
      };
      std::iter_swap(next, replicas.empty() ? std::ranges::min_element(next, shares_.end(), {}, as_leader)
                                            : std::ranges::min_element(next, shares_.end(), {}, as_follower));
      DOHLE_CHECK(!replicas.empty() || !next->fenced);
      next->leaders += replicas.empty();
      ++next->replicas;
      ++in_rack[next->rack];
      unfenced += !next->fenced;
      replicas.push_back(next->id);
    }
    return replicas;
  }

 private:
  struct Share {
    NodeId id;
    size_t rack = 0;
    bool fenced = false;
    int32_t replicas = 0, leaders = 0;
  };
  std::vector<Share> shares_;
  size_t rack_count_ = 0;
};

ApiError CheckEnoughBrokers(const std::vector<UsableBroker>& brokers, int16_t replication_factor) {
  if (replication_factor <= 0) {
    return MakeApiError(ErrorCode::kInvalidReplicationFactor,
                        "Invalid replication factor {}: the replication factor must be positive.",
                        replication_factor);
  }
  if (std::ranges::all_of(brokers, &UsableBroker::fenced))
    return ApiError(ErrorCode::kInvalidReplicationFactor,
                    "All brokers are currently fenced, or have all their log directories cordoned.");
  if (static_cast<size_t>(replication_factor) > brokers.size()) {
    return MakeApiError(
        ErrorCode::kInvalidReplicationFactor,
        "The target replication factor of {} cannot be reached because only {} broker(s) are registered "
        "or some brokers have all their log directories cordoned.",
        replication_factor, brokers.size());
  }
  return ApiError();
}

bool FullyCordoned(const metadata::BrokerRegistration& broker) {
  if (!broker.cordoned_log_dirs.has_value() || broker.cordoned_log_dirs->empty()) return false;
  return ContainsAll(*broker.cordoned_log_dirs, broker.log_dirs);
}

}  // namespace

std::vector<UsableBroker> UsableBrokers(const metadata::MetadataImage& image) {
  std::vector<UsableBroker> usable;
  for (const auto& [id, broker] : image.cluster.brokers) {
    // A broker that has finished its shutdown is treated like any other fenced broker.
    const bool shutting_down = broker.in_controlled_shutdown && !broker.fenced;
    if (shutting_down || FullyCordoned(broker)) continue;
    usable.push_back({id, broker.rack, broker.fenced});
  }
  std::ranges::sort(usable, {}, &UsableBroker::id);
  return usable;
}

ApiError PlaceReplicas(const std::vector<UsableBroker>& brokers, int32_t partitions,
                       int16_t replication_factor, env::Random& random, Placement* placement) {
  DOHLE_RETURN_IF_API_ERROR(CheckEnoughBrokers(brokers, replication_factor));
  Racks racks(brokers, random);
  for (int32_t i = 0; i < partitions; ++i) placement->push_back(racks.Place(replication_factor));
  return ApiError();
}

ApiError PlaceAddedReplicas(const std::vector<UsableBroker>& brokers, const Placement& existing,
                            int32_t partitions, int16_t replication_factor, int32_t min_isr,
                            env::Random& random, Placement* placement) {
  DOHLE_RETURN_IF_API_ERROR(CheckEnoughBrokers(brokers, replication_factor));
  TopicShares shares(brokers, existing, random);
  for (int32_t i = 0; i < partitions; ++i) placement->push_back(shares.Place(replication_factor, min_isr));
  return ApiError();
}

void LeaderBalance::Add(const Placement& existing, Placement* added) {
  if (!in_cluster_.has_value()) {
    in_cluster_.emplace();
    for (const auto& [id, topic] : image_.topics.by_id) {
      for (const auto& [index, partition] : topic.partitions) ++(*in_cluster_)[partition.preferred_leader()];
    }
  }
  std::map<NodeId, int64_t>& in_cluster = *in_cluster_;
  std::map<NodeId, int64_t> in_topic;
  for (const metadata::Replicas& replicas : existing) {
    if (!replicas.empty()) ++in_topic[replicas.front()];
  }
  for (const metadata::Replicas& replicas : *added) {
    ++in_topic[replicas.front()];
    ++in_cluster[replicas.front()];
  }
  // The last partitions are the surplus of a topic that cannot be divided evenly.
  for (auto replicas = added->rbegin(); replicas != added->rend(); ++replicas) {
    NodeId& leader = replicas->front();
    --in_topic[leader];
    --in_cluster[leader];
    const int64_t limit = in_topic[leader];
    for (NodeId& follower : *replicas) {
      const bool leads_less = in_topic[follower] <= limit && in_cluster[follower] < in_cluster[leader];
      if (leads_less && image_.cluster.IsActive(follower)) std::swap(leader, follower);
    }
    ++in_topic[leader];
    ++in_cluster[leader];
  }
}

ApiError CheckManualAssignment(const metadata::MetadataImage& image, const std::vector<int32_t>& broker_ids,
                               std::optional<size_t> replication_factor, const metadata::Replicas& existing) {
  const auto invalid = [](std::string message) {
    return ApiError(ErrorCode::kInvalidReplicaAssignment, std::move(message));
  };
  if (broker_ids.empty()) return invalid("The manual partition assignment includes an empty replica list.");
  const std::vector<int32_t> sorted = Sorted(broker_ids);
  for (size_t i = 0; i < sorted.size(); ++i) {
    const metadata::BrokerRegistration* broker = image.cluster.Broker(NodeId(sorted[i]));
    if (broker == nullptr) {
      return invalid(
          fmt::format("The manual partition assignment includes broker {}, but no such broker is registered.",
                      sorted[i]));
    }
    if (FullyCordoned(*broker) && !Contains(existing, broker->id)) {
      return invalid(fmt::format(
          "The manual partition assignment includes broker {}, but all its log directories are cordoned.",
          sorted[i]));
    }
    if (i > 0 && sorted[i] == sorted[i - 1]) {
      return invalid(
          fmt::format("The manual partition assignment includes the broker {} more than once.", sorted[i]));
    }
  }
  if (replication_factor.has_value() && sorted.size() != *replication_factor) {
    return invalid(
        fmt::format("The manual partition assignment includes a partition with {} replica(s), but this is "
                    "not consistent with previous partitions, which have {} replica(s).",
                    sorted.size(), *replication_factor));
  }
  return ApiError();
}

}  // namespace dohle::controller
