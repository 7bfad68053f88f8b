#include "operator/reconcile/decide/rolling/wave.h"

#include <fmt/core.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "lib/base/check.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/common/message_text.h"

namespace dohle::reconcile {
namespace {

constexpr int kRefinements = 6;

using Waves = std::vector<std::vector<size_t>>;

bool IsCurrent(const QuorumVoter& voter) {
  return voter.log_end_offset >= 0 && CaughtUpWithin(voter, kVoterLagLimitMs);
}

// Tracks which brokers may be down together. A broker is identified by its index in `candidates`.
class Conflicts {
 public:
  Conflicts(const Topology& topology, const std::vector<NodeId>& candidates)
      : words_((candidates.size() + 63) / 64),
        rows_(candidates.size() * words_),
        counters_by_broker_(candidates.size()),
        voter_(candidates.size(), false),
        alone_(candidates.size()) {
    for (size_t i = 0; i < candidates.size(); ++i) indexes_[candidates[i]] = i;
    AddVoters(topology);
    for (const PartitionInfo& partition : topology.partitions) AddPartition(topology, partition);
  }

  size_t size() const { return alone_.size(); }
  // Returns why `broker` must restart alone, or "" if it need not.
  const std::string& alone(size_t broker) const { return alone_[broker]; }
  // If the quorum cannot spare a voter because one of them lags, returns the reason. Otherwise returns "".
  const std::string& voters_refusal() const { return voters_refusal_; }
  bool voter(size_t broker) const { return voter_[broker]; }
  size_t degree(size_t broker) const {
    size_t degree = 0;
    for (size_t word = 0; word < words_; ++word)
      degree += static_cast<size_t>(__builtin_popcountll(rows_[broker * words_ + word]));
    return degree;
  }

  // Starts a new, empty wave.
  void StartWave() {
    for (const size_t slot : touched_) ++spare_replicas_[slot];
    touched_.clear();
    down_.assign(words_, 0);
    members_ = 0;
    voters_down_ = 0;
    closed_ = false;
  }
  // Adds `broker` to the current wave and returns true, unless that would violate a constraint.
  bool Add(size_t broker) {
    if (closed_ || (members_ > 0 && !alone_[broker].empty())) return false;
    if (voter_[broker] && voters_down_ >= spare_voters_) return false;
    for (size_t word = 0; word < words_; ++word) {
      if ((rows_[broker * words_ + word] & down_[word]) != 0) return false;
    }
    const auto exhausted = [&](uint32_t slot) { return spare_replicas_[slot] == 0; };
    if (std::ranges::any_of(counters_by_broker_[broker], exhausted)) return false;
    for (const uint32_t slot : counters_by_broker_[broker]) {
      --spare_replicas_[slot];
      touched_.push_back(slot);
    }
    down_[broker / 64] |= uint64_t{1} << (broker % 64);
    ++members_;
    voters_down_ += voter_[broker] ? 1 : 0;
    closed_ = !alone_[broker].empty();
    return true;
  }

 private:
  void AddVoters(const Topology& topology) {
    const QuorumInfo& quorum = topology.quorum;
    const auto caught_up = static_cast<size_t>(std::ranges::count_if(quorum.voters, IsCurrent));
    const size_t majority = Majority(quorum.voters.size());
    std::string behind;
    for (const QuorumVoter& voter : quorum.voters) {
      const bool current = IsCurrent(voter);
      if (!current && behind.empty())
        behind = fmt::format("voter {} has not caught up with the quorum leader", voter.id.value());
      // The quorum does not need a lagging voter, unless it can only reach a majority with lagging voters.
      const bool missed = current || (caught_up < majority && IsServing(topology, voter.id));
      const auto it = indexes_.find(voter.id);
      if (it != indexes_.end() && missed) voter_[it->second] = true;
    }
    spare_voters_ = caught_up > majority ? caught_up - majority : 0;
    if (spare_voters_ > 0 || quorum.voters.empty()) return;
    voters_refusal_ = behind;
    if (!behind.empty()) return;
    // A quorum of one or two voters cannot spare any, so the restart has to make it briefly unavailable.
    spare_voters_ = 1;
    for (size_t i = 0; i < voter_.size(); ++i) {
      if (voter_[i])
        alone_[i] = fmt::format("a quorum of size {} cannot spare a voter", quorum.voters.size());
    }
  }

  // Records the constraint of one partition. If it can spare no replica, its brokers restart alone. If it can
  // spare one, its brokers conflict pairwise. If it can spare more, it needs a counter.
  void AddPartition(const Topology& topology, const PartitionInfo& partition) {
    const auto min_isr = std::max(1, topology.topics[partition.topic].min_in_sync_replicas);
    const auto spare = static_cast<int64_t>(partition.in_sync.size()) - min_isr;
    absl::InlinedVector<size_t, 4> members;
    for (const NodeId id : partition.in_sync) {
      const auto it = indexes_.find(id);
      if (it != indexes_.end() && std::ranges::count(members, it->second) == 0) members.push_back(it->second);
    }
    if (static_cast<int64_t>(members.size()) <= spare) return;
    if (spare <= 0) {
      for (const size_t member : members) {
        if (!alone_[member].empty()) continue;
        alone_[member] =
            fmt::format("partition {} has {} and min.insync.replicas is {}", NameOf(topology, partition),
                        CountText(partition.in_sync.size(), "in-sync replica"), min_isr);
      }
    } else if (spare == 1) {
      for (const size_t a : members) {
        for (const size_t b : members) {
          if (a != b) rows_[a * words_ + b / 64] |= uint64_t{1} << (b % 64);
        }
      }
    } else {
      for (const size_t member : members)
        counters_by_broker_[member].push_back(static_cast<uint32_t>(spare_replicas_.size()));
      spare_replicas_.push_back(static_cast<uint16_t>(std::min<int64_t>(spare, UINT16_MAX)));
    }
  }

  const size_t words_;
  absl::flat_hash_map<NodeId, size_t> indexes_;
  std::vector<uint64_t> rows_;  // The conflict graph as a bit matrix, with one row for each broker.
  // These track the partitions that can spare two or more replicas. `counters_by_broker_` lists such
  // partitions for each broker, as indexes into `spare_replicas_`. That vector holds how many more replicas
  // each can spare in the current wave.
  std::vector<std::vector<uint32_t>> counters_by_broker_;
  std::vector<uint16_t> spare_replicas_;
  std::vector<bool> voter_;
  std::vector<std::string> alone_;
  std::string voters_refusal_;
  size_t spare_voters_ = SIZE_MAX;

  std::vector<uint64_t> down_;
  std::vector<size_t> touched_;
  size_t members_ = 0, voters_down_ = 0;
  bool closed_ = false;
};

// Assigns the brokers in `order` greedily to consecutive waves.
Waves Fill(Conflicts& conflicts, std::vector<size_t> order, size_t width) {
  Waves waves;
  while (!order.empty()) {
    conflicts.StartWave();
    std::vector<size_t> wave, rest;
    for (const size_t broker : order) {
      (wave.size() < width && conflicts.Add(broker) ? wave : rest).push_back(broker);
    }
    DOHLE_CHECK(!wave.empty() && wave.size() <= width);
    waves.push_back(std::move(wave));
    order = std::move(rest);
  }
  return waves;
}

std::vector<size_t> Flatten(const Waves& waves) {
  std::vector<size_t> order;
  for (const auto& wave : waves) order.insert(order.end(), wave.begin(), wave.end());
  return order;
}

// Reorders the waves and fills them again. This never needs more waves and sometimes needs fewer.
Waves Refine(Conflicts& conflicts, Waves waves, size_t width) {
  for (int round = 0; round < kRefinements && waves.size() > 1; ++round) {
    Waves reordered = waves;
    if (round % 2 == 0) {
      std::reverse(reordered.begin(), reordered.end());
    } else {
      std::ranges::stable_sort(reordered, std::greater(), std::ranges::size);
    }
    Waves filled = Fill(conflicts, Flatten(reordered), width);
    if (filled.size() <= waves.size()) waves = std::move(filled);
  }
  return waves;
}

std::vector<size_t> OrderByRack(const std::vector<std::string>& racks) {
  std::map<std::string, size_t> sizes;
  for (const std::string& rack : racks) ++sizes[rack];
  std::vector<size_t> order(racks.size());
  for (size_t i = 0; i < order.size(); ++i) order[i] = i;
  std::stable_sort(order.begin(), order.end(), [&](size_t a, size_t b) {
    const size_t more = sizes[racks[a]], less = sizes[racks[b]];
    return more != less ? more > less : racks[a] < racks[b];
  });
  return order;
}

std::vector<size_t> OrderByDegree(const Conflicts& conflicts) {
  std::vector<size_t> order(conflicts.size());
  for (size_t i = 0; i < order.size(); ++i) order[i] = i;
  std::ranges::stable_sort(order, std::greater(), [&](size_t broker) { return conflicts.degree(broker); });
  return order;
}

std::string ReasonOf(const Conflicts& conflicts, const std::vector<size_t>& wave,
                     const std::vector<std::string>& racks, size_t width) {
  if (wave.size() == 1 && !conflicts.alone(wave.front()).empty())
    return "the broker restarts alone, because " + conflicts.alone(wave.front());
  const std::string& rack = racks[wave.front()];
  const bool one_rack = std::ranges::all_of(wave, [&](size_t broker) { return racks[broker] == rack; });
  const std::string where = one_rack && !rack.empty() ? fmt::format(" in rack {}", rack) : "";
  if (wave.size() == width) return fmt::format("the batch{} is as large as maxUnavailable allows", where);
  return fmt::format("the batch{} is as large as the partitions and the quorum can tolerate", where);
}

// Moves the largest wave to the front and fills it up with brokers from later waves. Places `last` in the
// final wave.
Waves OrderWaves(Conflicts& conflicts, Waves waves, size_t width, std::optional<size_t> last) {
  const auto has_last = [&](const auto& wave) { return last && std::ranges::count(wave, *last) > 0; };
  auto end = waves.end();
  if (const auto wave_with_last = std::ranges::find_if(waves, has_last); wave_with_last != waves.end()) {
    std::erase(*wave_with_last, *last);
    std::swap(*wave_with_last, waves.back());
    end = std::prev(end);
  }
  const auto largest = std::max_element(waves.begin(), end, [](const auto& a, const auto& b) {
    return a.size() != b.size() ? a.size() < b.size() : a.front() > b.front();
  });
  if (largest != end) std::swap(waves.front(), *largest);
  waves = Fill(conflicts, Flatten(waves), width);
  if (!last) return waves;
  conflicts.StartWave();
  bool fits = !waves.empty() && waves.back().size() < width;
  if (fits) {
    for (const size_t broker : waves.back()) (void)conflicts.Add(broker);
    fits = conflicts.Add(*last);
  }
  if (!fits) waves.emplace_back();
  waves.back().push_back(*last);
  return waves;
}

}  // namespace

Wave NextWave(const Topology& topology, const std::vector<NodeId>& candidates, size_t width, NodeId last) {
  DOHLE_CHECK(width >= 1);
  Wave result;
  Conflicts conflicts(topology, candidates);
  std::vector<std::string> racks;
  for (const NodeId id : candidates) {
    const BrokerInfo* broker = FindBroker(topology, id);
    racks.push_back(broker == nullptr ? "" : broker->rack);
  }
  std::vector<size_t> by_rack = OrderByRack(racks), by_degree = OrderByDegree(conflicts);
  if (!conflicts.voters_refusal().empty()) {
    result.reason = conflicts.voters_refusal();
    const auto is_voter = [&](size_t broker) { return conflicts.voter(broker); };
    std::erase_if(by_rack, is_voter);
    std::erase_if(by_degree, is_voter);
  }
  if (by_rack.empty()) return result;
  std::optional<size_t> last_index;
  for (const size_t broker : by_rack) {
    if (candidates[broker] == last) last_index = broker;
  }
  // Prefer waves that follow the racks, unless ordering by degree needs fewer waves.
  Waves best = Refine(conflicts, Fill(conflicts, by_rack, width), width);
  if (Waves other = Refine(conflicts, Fill(conflicts, by_degree, width), width); other.size() < best.size())
    best = std::move(other);
  best = OrderWaves(conflicts, std::move(best), width, last_index);
  const std::vector<size_t>& wave = best.front();
  for (const size_t broker : wave) result.brokers.push_back(candidates[broker]);
  std::ranges::sort(result.brokers, {}, [&](NodeId id) { return std::pair(id == last, id); });
  result.reason = ReasonOf(conflicts, wave, racks, width);
  result.waves_after = best.size() - 1;
  DOHLE_CHECK(!result.brokers.empty() && result.brokers.size() <= width);
  DOHLE_CHECK(!Has(result.brokers, last) || result.waves_after == 0);
  return result;
}

}  // namespace dohle::reconcile
