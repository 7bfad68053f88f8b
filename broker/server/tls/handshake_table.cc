#include "broker/server/tls/handshake_table.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"

namespace dohle::server {
namespace {

// A client that has not replied after this time counts as stalled.
constexpr absl::Duration kHandshakeStallTime = absl::Seconds(1);

// Returns a key by which the first victim sorts first.
std::pair<int, int64_t> EvictionRank(HandshakeTable::Phase phase, env::MonotonicTime since,
                                     env::MonotonicTime now) {
  switch (phase) {
    case HandshakeTable::Phase::kWaitingForClient:
      return {now - since >= kHandshakeStallTime ? 0 : 2, since.nanoseconds()};
    case HandshakeTable::Phase::kQueued:
      return {1, -since.nanoseconds()};
    case HandshakeTable::Phase::kFinishing:
      break;
  }
  return {3, -since.nanoseconds()};
}

}  // namespace

HandshakeTable::Id HandshakeTable::Add(const std::string& address, env::MonotonicTime now,
                                       std::function<void()> evict) {
  if (size_ >= capacity_) EvictOne(now);
  by_address_[address].emplace(next_id_, Entry{Phase::kQueued, now, std::move(evict)});
  ++size_;
  return next_id_++;
}

void HandshakeTable::SetPhase(const std::string& address, Id id, Phase phase, env::MonotonicTime now) {
  const auto entries = by_address_.find(address);
  if (entries == by_address_.end()) return;
  const auto entry = entries->second.find(id);
  if (entry == entries->second.end()) return;
  entry->second.phase = phase;
  entry->second.since = now;
}

void HandshakeTable::Remove(const std::string& address, Id id) {
  const auto entries = by_address_.find(address);
  if (entries == by_address_.end()) return;
  size_ -= entries->second.erase(id);
  if (entries->second.empty()) by_address_.erase(entries);
}

void HandshakeTable::EvictOne(env::MonotonicTime now) {
  size_t most = 0;
  for (const auto& [address, entries] : by_address_) most = std::max(most, entries.size());
  const std::string* victim_address = nullptr;
  std::pair<const Id, Entry>* victim = nullptr;
  std::pair<int, int64_t> lowest;
  for (auto& [address, entries] : by_address_) {
    if (entries.size() < most) continue;
    for (auto& entry : entries) {
      const std::pair<int, int64_t> rank = EvictionRank(entry.second.phase, entry.second.since, now);
      if (victim != nullptr && rank >= lowest) continue;
      victim_address = &address;
      victim = &entry;
      lowest = rank;
    }
  }
  DOHLE_CHECK(victim != nullptr);
  const std::function<void()> evict = std::move(victim->second.evict);
  Remove(std::string(*victim_address), victim->first);
  evict();
}

}  // namespace dohle::server
