// QuorumFollower is the fetch loop of followers and observers (KIP-595). It fetches the metadata log and its
// snapshots from the leader. If no leader is known, it fetches from the bootstrap servers to discover one.
// The loop is idle while this node is the leader or runs an election.
//
// A fetch offset acknowledges all earlier records, so a controller syncs its log before each fetch. This
// class must be used on the log's executor.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "broker/metadata/quorum/new_quorum_check.h"
#include "broker/metadata/quorum/quorum_member.h"
#include "broker/metadata/quorum/unanswered_fetches.h"
#include "lib/env/stop_signal.h"
#include "lib/kafka/error_code.h"

namespace dohle::metadata {

class QuorumFollower {
 public:
  // `member` must outlive this object.
  explicit QuorumFollower(QuorumMember& member) : member_(member) {}

  // Runs the loop until the member stops or fails.
  env::Task<void> Run(env::RunningTasks::Hold);
  // Implements MetadataLog::ReportSilence().
  env::Task<void> OnSilence(NodeId node, bool silent);
  // Syncs the log and stores its progress. A lasting error fails the member. The caller must not hold the lane.
  env::Task<Status> Flush();

 private:
  // Describes the next fetch: its destination, and the local state on which it is based.
  struct Plan {
    raft::FetchTarget target;
    NodeId from = kNoNode;
    env::Endpoint endpoint;
    Offset high_watermark;
    raft::OffsetAndEpoch log_end;
    // A voter change to request from the leader before the fetch.
    std::optional<raft::VoterChange> change;
  };
  struct Download;
  // Identifies a batch of the metadata log. The checksum covers its records and their timestamps.
  struct BatchIdentity {
    Offset base_offset{0};
    LeaderEpoch epoch{0};
    uint32_t crc = 0;
  };

  // Returns whether this node's fetch offset can count towards a commit, so that its log must be synced
  // first.
  bool MustSyncBeforeFetch() const;
  std::optional<Plan> MakePlan();
  std::optional<env::Endpoint> NextBootstrapServer(NodeId* id);
  // Records the response to the fetch of `plan`. Returns true if a bootstrap server has named no leader for so long
  // that its connection should be closed. The caller must hold the lane.
  bool ReviewBootstrapServer(const Plan& plan, const raft::FetchResponse& response);
  // Returns whether `plan` is still valid: the member runs, and the fetch target and the log end are
  // unchanged.
  bool IsStillValid(const Plan& plan);

  // Ends the abstention if this node has caught up or its quorum is new. Otherwise, it periodically logs what the
  // node waits for. The caller must hold the lane, and a controller must have synced its log.
  env::Task<void> ReviewAbstention();
  // Fetches the last local batch again, and fails the member if the leader has other records there. Raft compares
  // only offsets and epochs, but voters that were restored from older copies use the same epochs a second time.
  // Returns true if the fetch of `plan` may follow.
  env::Task<bool> CompareHistory(const Plan& plan);
  std::optional<BatchIdentity> LastBatch();
  // Sends one fetch and processes its response. Returns true if the next fetch may follow without a backoff.
  env::Task<bool> Fetch(const Plan& plan);
  env::Task<bool> HandleFetchResponse(const Plan& plan, const kafka::FetchResponse& message);
  // Handles a request that got no valid response.
  env::Task<void> ReportFailure(const Plan& plan, Status status);
  // Periodically logs `status` while the requests to the endpoint of `plan` fail. The caller must hold the lane.
  void LogLastingFailure(const Plan& plan, const Status& status);
  // Requests `plan.change` from the leader. If that fails, the Raft state machine requests the change again.
  env::Task<void> RequestVoterChange(const Plan& plan);
  // Sends `request` and returns the error code of the response. Returns nullopt if there is no response or if
  // the plan is no longer valid.
  template <typename Response, typename Request>
  env::Task<std::optional<kafka::ErrorCode>> SendRequest(const Plan& plan, Request request,
                                                         int16_t min_version = Request::kVersions.min);
  env::Task<bool> FetchSnapshot(const Plan& plan, raft::OffsetAndEpoch id);
  env::Task<Status> FetchChunks(const Plan& plan, Download* download);
  env::Task<StatusOr<std::string>> HandleChunk(const Plan& plan, const kafka::FetchSnapshotResponse& message,
                                               Download* download);
  env::Task<Status> Install(const Plan& plan, Download* download);
  // Runs `work` on an I/O thread, and sends small FetchSnapshot requests to the leader in the meantime.
  // Without them, a slow disk could let the fetch timeout expire, and the download would start again.
  env::Task<Status> RunWithKeepAlive(const Plan& plan, raft::OffsetAndEpoch snapshot,
                                     absl::AnyInvocable<Status()> work);
  env::Task<void> KeepAliveLoop(Plan plan, raft::OffsetAndEpoch snapshot,
                                std::shared_ptr<env::StopSignal> done, env::RunningTasks::Hold);

  // Sends `request` and waits for the response. Returns kCancelled if the plan becomes invalid in the
  // meantime.
  template <typename Response, typename Request>
  env::Task<StatusOr<kafka::client::DecodedResponse<Response>>> Call(
      const Plan& plan, Request request, kafka::VersionRange versions = Request::kVersions) {
    return kafka::client::AwaitResponse<Response>(
        CallRaw(plan, kafka::client::AnyRequest(std::move(request)), versions));
  }
  env::Task<StatusOr<kafka::client::RawResponse>> CallRaw(const Plan& plan, kafka::client::AnyRequest request,
                                                          kafka::VersionRange versions);

  QuorumMember& member_;
  NewQuorumCheck new_quorum_{member_.local(), member_.options().bootstrap_servers.size()};
  int64_t abstention_logged_ms_ = member_.NowMs();
  raft::OffsetAndEpoch synced_end_;  // The end of the log at the last Flush().
  // The last epoch whose leader has accepted this node's log after CompareHistory().
  LeaderEpoch compared_epoch_ = kNoLeaderEpoch;
  size_t next_bootstrap_ = 0;
  // The time since which each bootstrap server has named no leader, by "host:port".
  std::map<std::string, int64_t> leaderless_since_ms_;
  UnansweredFetches unanswered_;  // The member's lane guards it.
  // The voters that were reported as silent, with the time until which they are not asked for the leader. The
  // member's lane guards the map.
  std::map<NodeId, int64_t> avoided_until_ms_;
};

}  // namespace dohle::metadata
