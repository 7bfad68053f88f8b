#include "broker/server/network/eviction_policy.h"

#include <algorithm>
#include <map>
#include <utility>

namespace dohle::server {

std::vector<size_t> ChooseMemoryVictims(std::span<const MemoryHolder> holders, int64_t needed_bytes,
                                        absl::Duration grace) {
  // Holders that are not stalled at all are still ordered by their size.
  constexpr absl::Duration kMinStall = absl::Milliseconds(1);
  if (holders.empty()) return {};
  int64_t total_bytes = 0;
  for (const MemoryHolder& holder : holders) total_bytes += holder.bytes;
  const int64_t min_bytes = total_bytes / static_cast<int64_t>(2 * holders.size());

  std::vector<std::pair<double, size_t>> ranking;
  for (size_t i = 0; i < holders.size(); ++i) {
    const MemoryHolder& holder = holders[i];
    if (holder.stalled_for < grace || (holder.bytes < min_bytes && !holder.blocks_others)) continue;
    const double seconds = absl::ToDoubleSeconds(holder.stalled_for + kMinStall);
    ranking.emplace_back(-static_cast<double>(holder.bytes) * seconds, i);
  }
  std::sort(ranking.begin(), ranking.end());

  std::vector<size_t> victims;
  for (const auto& [score, index] : ranking) {
    if (needed_bytes <= 0 && !holders[index].blocks_others) continue;
    victims.push_back(index);
    needed_bytes -= holders[index].bytes;
  }
  return victims;
}

std::vector<size_t> ChooseConnectionVictims(std::span<const OpenConnection> connections, size_t count) {
  using Kind = OpenConnection::Kind;
  size_t nodes = 0;
  for (const OpenConnection& connection : connections) nodes += connection.kind == Kind::kNode;
  const bool spare_nodes = 2 * nodes <= connections.size();

  std::map<std::string_view, std::vector<size_t>> by_address;
  for (size_t i = 0; i < connections.size(); ++i) {
    if (!spare_nodes || connections[i].kind != Kind::kNode) by_address[connections[i].address].push_back(i);
  }
  // If several addresses have the most connections, all of them contribute candidates.
  size_t max_per_address = 0;
  for (const auto& [address, indexes] : by_address)
    max_per_address = std::max(max_per_address, indexes.size());
  std::vector<size_t> victims;
  for (const auto& [address, indexes] : by_address) {
    if (indexes.size() == max_per_address) victims.insert(victims.end(), indexes.begin(), indexes.end());
  }

  const auto is_silent = [&](size_t i) { return connections[i].kind == Kind::kSilent; };
  const auto silent = static_cast<size_t>(std::count_if(victims.begin(), victims.end(), is_silent));
  if (4 * silent >= victims.size()) std::erase_if(victims, [&](size_t i) { return !is_silent(i); });
  std::sort(victims.begin(), victims.end(), [&](size_t a, size_t b) {
    return std::pair(connections[a].last_active, a) < std::pair(connections[b].last_active, b);
  });
  victims.resize(std::min(count, victims.size()));
  return victims;
}

}  // namespace dohle::server
