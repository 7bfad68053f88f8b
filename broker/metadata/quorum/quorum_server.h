// QuorumServer implements QuorumApi on top of a QuorumMember, which must outlive it. It handles the requests
// of elections itself, and routes the others to their handlers. See quorum_api.h.
#pragma once

#include "broker/metadata/quorum/fetch_handlers.h"
#include "broker/metadata/quorum/voter_change_handlers.h"
#include "broker/metadata/quorum_api.h"

namespace dohle::metadata {

class QuorumServer final : public QuorumApi {
 public:
  explicit QuorumServer(QuorumMember& member) : member_(member) {}

  env::Task<kafka::VoteResponse> Vote(const kafka::VoteRequest& request, int16_t version) override;
  env::Task<kafka::BeginQuorumEpochResponse> BeginQuorumEpoch(const kafka::BeginQuorumEpochRequest& request,
                                                              int16_t version) override;
  env::Task<kafka::EndQuorumEpochResponse> EndQuorumEpoch(const kafka::EndQuorumEpochRequest& request,
                                                          int16_t version) override;
  env::Task<kafka::FetchResponse> Fetch(const kafka::FetchRequest& request, int16_t version) override {
    return HandleFetch(member_, request, version);
  }
  env::Task<kafka::FetchSnapshotResponse> FetchSnapshot(const kafka::FetchSnapshotRequest& request,
                                                        int16_t version) override {
    return HandleFetchSnapshot(member_, request, version);
  }
  env::Task<kafka::AddRaftVoterResponse> AddRaftVoter(const kafka::AddRaftVoterRequest& request,
                                                      int16_t) override {
    return HandleAddRaftVoter(member_, request);
  }
  env::Task<kafka::RemoveRaftVoterResponse> RemoveRaftVoter(const kafka::RemoveRaftVoterRequest& request,
                                                            int16_t) override {
    return HandleRemoveRaftVoter(member_, request);
  }
  env::Task<kafka::UpdateRaftVoterResponse> UpdateRaftVoter(const kafka::UpdateRaftVoterRequest& request,
                                                            int16_t) override {
    return HandleUpdateRaftVoter(member_, request);
  }
  env::Task<std::optional<recovery::Report>> Report() override;

 private:
  QuorumMember& member_;
};

}  // namespace dohle::metadata
