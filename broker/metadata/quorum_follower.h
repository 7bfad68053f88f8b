// QuorumFollower: fetches the metadata log from whoever leads (KIP-595), or asks around who that is: the loop
// of voters that follow and of observers. Stands still while this node leads or elects.
//
// A controller has records on the disk before the next fetch, since its offset acknowledges them. On the
// log's executor.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "broker/metadata/quorum_member.h"
#include "lib/env/stop_signal.h"

namespace dohle::metadata {

class QuorumFollower {
 public:
  explicit QuorumFollower(QuorumMember& member) : member_(member) {}

  // Until the member stops or fails.
  env::Task<void> Run(env::RunningTasks::Hold);

 private:
  // What was to be fetched, from whom.
  struct Plan {
    raft::Raft::FetchTarget target;
    NodeId from = kNoNode;
    env::Endpoint endpoint;
    raft::FetchRequest request;
    Offset high_watermark;
    raft::OffsetAndEpoch log_end;
    std::optional<raft::Raft::OwnChange> change;  // to be asked of the leader first
  };
  struct Download;

  bool ended() const { return member_.stopping() || member_.failed(); }
  bool Acknowledges() const;
  std::optional<Plan> MakePlan();
  std::optional<env::Endpoint> NextBootstrapServer(NodeId* id);
  // Whether the plan is still what should be done.
  bool Holds(const Plan& plan);

  env::Task<Status> Flush();
  // Whether to go on at once.
  env::Task<bool> Fetch(const Plan& plan);
  env::Task<bool> TakeAnswer(const Plan& plan, const kafka::FetchResponse& message);
  env::Task<void> TellFailure(const Plan& plan, Status status);
  // Asks for the plan's change. Whatever comes of it, the machine asks again as long as it must.
  env::Task<void> AskForChange(const Plan& plan);
  // Nothing: no answer, or the plan no longer holds.
  template <typename Response, typename Request>
  env::Task<std::optional<kafka::ErrorCode>> Ask(const Plan& plan, Request request,
                                                 kafka::VersionRange versions);
  env::Task<bool> FetchSnapshot(const Plan& plan, raft::OffsetAndEpoch id);
  env::Task<Status> FetchPieces(const Plan& plan, Download* download);
  env::Task<StatusOr<std::string>> TakePiece(const Plan& plan, const kafka::FetchSnapshotResponse& message,
                                             Download* download);
  env::Task<Status> Install(const Plan& plan, Download* download);
  // Runs `work` on an I/O thread. However long that takes, the leader hears of this node, and this node of
  // it: a leader that is taken for lost would be followed anew, and the snapshot fetched again.
  env::Task<Status> RunInTouch(const Plan& plan, raft::OffsetAndEpoch snapshot,
                               absl::AnyInvocable<Status()> work);
  env::Task<void> StayInTouch(Plan plan, raft::OffsetAndEpoch snapshot, std::shared_ptr<env::StopSignal> done,
                              env::RunningTasks::Hold);

  // Sends and waits; kCancelled if meanwhile the plan no longer holds.
  template <typename Response, typename Request>
  env::Task<StatusOr<kafka::client::Answer<Response>>> Call(
      const Plan& plan, Request request, kafka::VersionRange versions = Request::kVersions) {
    return kafka::client::AwaitResponse<Response>(
        CallRaw(plan, kafka::client::AnyRequest(std::move(request)), versions));
  }
  env::Task<StatusOr<kafka::client::RawResponse>> CallRaw(const Plan& plan, kafka::client::AnyRequest request,
                                                          kafka::VersionRange versions);

  QuorumMember& member_;
  size_t next_bootstrap_ = 0;
};

}  // namespace dohle::metadata
