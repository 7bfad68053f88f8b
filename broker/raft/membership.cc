#include "broker/raft/membership.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/rule.h"

namespace dohle::raft {

void Membership::Update(VoterSet voters, Offset offset, int16_t kraft_version) {
  DOHLE_CHECK(std::ranges::is_sorted(voters.voters, {}, &Voter::id));
  voters_ = std::move(voters);
  offset_ = offset;
  kraft_version_ = kraft_version;
  if (offset != kNoOffset) in_log_ = true;
}

bool Membership::UpdateOwnEndpoints() {
  if (kraft_version_ == 0) return false;
  const std::vector<VoterEndpoint>& configured = config_.local_endpoints;
  bool changed = false;
  for (Voter& voter : voters_.voters) {
    if (voter.key.id != local().id || configured.empty() || voter.endpoints == configured) continue;
    voter.endpoints = configured;
    changed = true;
  }
  return changed || !in_log_;
}

size_t Membership::needed() const {
  return DOHLE_RULE(majority) ? voters_.majority() : std::max<size_t>(voters_.voters.size() / 2, 1);
}

std::vector<VoterEndpoint> Membership::EndpointsOf(NodeId id) const {
  const Voter* voter = voters_.Find(id);
  return voter == nullptr ? std::vector<VoterEndpoint>() : voter->endpoints;
}

bool Membership::IsAddressedToSelf(const std::optional<ReplicaKey>& recipient) const {
  if (!recipient.has_value()) return true;
  return recipient->id == local().id &&
         (recipient->directory_id.is_zero() || recipient->directory_id == local().directory_id);
}

}  // namespace dohle::raft
