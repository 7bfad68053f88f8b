#include "tests/sim/request_duplicator.h"

#include <algorithm>
#include <array>
#include <utility>

namespace dohle::sim {
namespace {

using kafka::ApiKey;

// The requests that brokers originate themselves. Forwarded requests are excluded, because only their clients
// may repeat them.
constexpr std::array kRepeated{ApiKey::kFetch,
                               ApiKey::kListOffsets,
                               ApiKey::kOffsetForLeaderEpoch,
                               ApiKey::kVote,
                               ApiKey::kBeginQuorumEpoch,
                               ApiKey::kEndQuorumEpoch,
                               ApiKey::kAlterPartition,
                               ApiKey::kFetchSnapshot,
                               ApiKey::kBrokerHeartbeat,
                               ApiKey::kAllocateProducerIds,
                               ApiKey::kAssignReplicasToDirs};
constexpr size_t kPrefix = 4;
constexpr int64_t kLatestMs = 3000;

size_t Big(std::string_view bytes) {
  size_t value = 0;
  for (const char c : bytes) value = value << 8 | static_cast<uint8_t>(c);
  return value;
}

bool IsOneOf(const std::vector<ApiKey>& keys, std::string_view frame) {
  const size_t key = frame.size() < kPrefix + 2 ? SIZE_MAX : Big(frame.substr(kPrefix, 2));
  return std::ranges::any_of(keys, [key](ApiKey one) { return static_cast<size_t>(one) == key; });
}

}  // namespace

RequestDuplicator::RequestDuplicator(env::SimWorld& world, const Cluster& cluster,
                                     std::vector<ApiKey> further_requests)
    : world_(world), repeated_(std::move(further_requests)) {
  repeated_.insert(repeated_.end(), kRepeated.begin(), kRepeated.end());
  for (size_t i = 0; i < cluster.size(); ++i) hosts_.insert(cluster.host(i));
  if (cluster.size() == 1) return;
  world_.network().SetTap([this](uint64_t connection, const env::Endpoint& from, const env::Endpoint& to,
                                 std::string_view bytes) { See(connection, from, to, bytes); });
}

RequestDuplicator::~RequestDuplicator() { world_.network().SetTap(nullptr); }

void RequestDuplicator::See(uint64_t connection, const env::Endpoint& from, const env::Endpoint& to,
                            std::string_view bytes) {
  if (!hosts_.contains(from.host) || from.host == to.host) return;
  std::string& begun = begun_[connection];
  if (!begun.empty()) bytes = begun += bytes;
  while (bytes.size() >= kPrefix) {
    const size_t whole = kPrefix + Big(bytes.substr(0, kPrefix));
    if (bytes.size() < whole) break;
    const std::string_view frame = bytes.substr(0, whole);
    if (chance_ > 0 && IsOneOf(repeated_, frame) && world_.random().Chance(chance_))
      Repeat(from, to, std::string(frame));
    bytes.remove_prefix(whole);
  }
  begun = std::string(bytes);
}

void RequestDuplicator::Repeat(const env::Endpoint& from, const env::Endpoint& to, std::string frame) {
  const absl::Duration late = absl::Milliseconds(world_.random().Between(0, kLatestMs));
  world_.After(late, [&network = world_.network(), from = from.host, to, frame = std::move(frame)] {
    network.InjectBytes(from, to, frame);
  });
}

}  // namespace dohle::sim
