// QuorumServer implements QuorumApi on top of a QuorumMember, which must outlive it. See quorum_api.h.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "broker/metadata/quorum_api.h"
#include "broker/metadata/quorum_member.h"

namespace dohle::metadata {

class QuorumServer final : public QuorumApi {
 public:
  explicit QuorumServer(QuorumMember& member) : member_(member) {}

  env::Task<kafka::VoteResponse> Vote(const kafka::VoteRequest& request, int16_t version) override;
  env::Task<kafka::BeginQuorumEpochResponse> BeginQuorumEpoch(const kafka::BeginQuorumEpochRequest& request,
                                                              int16_t version) override;
  env::Task<kafka::EndQuorumEpochResponse> EndQuorumEpoch(const kafka::EndQuorumEpochRequest& request,
                                                          int16_t version) override;
  env::Task<kafka::FetchResponse> Fetch(const kafka::FetchRequest& request, int16_t version) override;
  env::Task<kafka::FetchSnapshotResponse> FetchSnapshot(const kafka::FetchSnapshotRequest& request,
                                                        int16_t version) override;
  env::Task<kafka::AddRaftVoterResponse> AddRaftVoter(const kafka::AddRaftVoterRequest& request,
                                                      int16_t version) override;
  env::Task<kafka::RemoveRaftVoterResponse> RemoveRaftVoter(const kafka::RemoveRaftVoterRequest& request,
                                                            int16_t version) override;
  env::Task<kafka::UpdateRaftVoterResponse> UpdateRaftVoter(const kafka::UpdateRaftVoterRequest& request,
                                                            int16_t version) override;

  // See MetadataLog::RaiseKraftVersion.
  env::Task<Status> RaiseKraftVersion(int16_t level, bool validate_only);

 private:
  struct FetchOutcome {
    raft::FetchDecision decision;
    Offset log_start_offset{0};
    std::string records;
    QuorumMember::Wake wake;  // Set if there is nothing to return yet and the fetch should wait.
  };
  struct CheckResult {
    raft::RaftError error = raft::RaftError::kNone;
    std::string message;
  };

  bool ended() const { return member_.stopping() || member_.failed(); }
  bool IsOurCluster(const std::optional<kafka::Text>& cluster_id) const;
  env::Task<FetchOutcome> TryFetch(const kafka::FetchRequest& request, raft::FetchRequest asked,
                                   bool may_wait);
  env::Task<StatusOr<std::string>> ReadChunk(std::string path, int64_t position, int32_t max_bytes,
                                             uint64_t* size);
  // Checks that `voter` is not a voter yet, is reachable, and supports the current kraft.version.
  env::Task<CheckResult> CheckNewVoter(const raft::Voter& voter);
  // Starts a voter change. If `until_committed` is true, waits up to `timeout_ms` for the change to commit.
  using Change =
      absl::AnyInvocable<raft::ResponseWithEffects<raft::RaftError>(raft::Raft& raft, int64_t now_ms)>;
  env::Task<raft::RaftError> ChangeVoters(Change change, bool until_committed, int32_t timeout_ms);

  QuorumMember& member_;
};

}  // namespace dohle::metadata
