#include "broker/raft/own_voter_entry.h"

#include "lib/base/check.h"

namespace dohle::raft {

std::optional<VoterChange> OwnVoterEntry::TakeRequest(LeaderEpoch epoch, int64_t now_ms) {
  DOHLE_CHECK(epoch >= accepted_epoch_);
  if (now_ms < next_request_ms_ || config_.local_endpoints.empty()) return std::nullopt;
  const Voter self{config_.local, config_.local_endpoints};
  const Voter* stored = membership_.voters().Find(config_.local.id);
  const bool is_static = membership_.kraft_version() < 1;
  std::optional<VoterChange> request;
  if (membership_.is_voter()) {
    const bool up_to_date = is_static ? accepted_epoch_ == epoch : *stored == self;
    if (!up_to_date) request = UpdateVoterRequest{self};
  } else if (config_.auto_join && !is_static && !membership_.voters().voters.empty()) {
    request = stored == nullptr ? VoterChange(AddVoterRequest{self}) : RemoveVoterRequest{stored->key};
  }
  if (request.has_value()) Delay(now_ms);
  return request;
}

}  // namespace dohle::raft
