#include "broker/metadata/quorum/quorum_follower.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/metadata/quorum_recovery.h"
#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/env/blocking_pool.h"
#include "lib/kafka/messages/add_raft_voter_response.h"
#include "lib/kafka/messages/remove_raft_voter_response.h"
#include "lib/kafka/messages/update_raft_voter_response.h"

namespace dohle::metadata {
namespace {

constexpr int32_t kSnapshotChunkBytes = 1 << 20;    // controller.quorum.fetch.snapshot.max.bytes
constexpr int16_t kFirstVersionWithoutWaiting = 1;  // A version of AddRaftVoter (KIP-1186).
// A snapshot is verified in memory. This size is enough for several million partitions.
constexpr int64_t kMaxFetchedSnapshotBytes = int64_t{1} << 30;
constexpr int64_t kAbstentionLogIntervalMs = 10'000;
// A bootstrap connection that yields no leader is kept for this long, so that an ordinary election does not make every
// node repeat its TLS handshakes.
constexpr int64_t kLeaderlessReconnectMs = 5'000;

using kafka::ErrorCode;
using kafka::client::AnyRequest;
using kafka::client::RawResponse;
using Outcome = std::optional<StatusOr<RawResponse>>;

env::Task<void> Exchange(QuorumPeers* peers, env::Endpoint to, AnyRequest request,
                         kafka::VersionRange versions, QuorumMember::Signal wake,
                         std::shared_ptr<Outcome> outcome, env::RunningTasks::Hold) {
  auto response = co_await peers->CallRaw(std::move(to), Traffic::kFetch, std::move(request), versions);
  outcome->emplace(std::move(response));
  wake->Set(true);
}

Status PlanChanged() { return MakeStatus(StatusCode::kCancelled, "the leader has changed"); }

// Marks an error that does not mean that the leader is down.
Status LocalError(const Status& cause) { return {StatusCode::kFailedPrecondition, cause.message()}; }

}  // namespace

// The state of a snapshot download.
struct QuorumFollower::Download {
  raft::OffsetAndEpoch id;
  std::string path;
  std::shared_ptr<env::File> file;
  uint64_t position = 0;
  bool complete = false;
};

env::Task<void> QuorumFollower::Run(env::RunningTasks::Hold) {
  const absl::Duration backoff = absl::Milliseconds(member_.options().timeouts.retry_backoff_ms);
  for (;;) {
    std::optional<Plan> plan;
    bool unflushed = false;
    {
      const env::LaneGuard in_lane = co_await member_.lane().Enter();
      if (member_.ended()) co_return;
      const MetadataStore& store = member_.log().store();
      // After a restart or a fetched snapshot, the log can be on disk while the progress file is behind.
      unflushed = MustSyncBeforeFetch() && (store.unflushed() || store.End() != synced_end_);
      if (!unflushed && member_.log().repair().abstains()) co_await ReviewAbstention();
      if (!unflushed) plan = MakePlan();
    }
    if (unflushed) {
      const Status flushed = co_await Flush();
      if (!flushed.ok()) co_await member_.fetch_event().WaitFor(backoff);
      continue;
    }
    if (!plan) {
      co_await member_.fetch_event().WaitFor(absl::Hours(1));
      continue;
    }
    if (plan->change) co_await RequestVoterChange(*plan);
    bool immediately = true;
    if (plan->target.epoch != compared_epoch_) immediately = co_await CompareHistory(*plan);
    if (immediately) immediately = co_await Fetch(*plan);
    new_quorum_.RecordAttempt();
    if (!immediately) co_await member_.fetch_event().WaitFor(backoff);
  }
}

// A controller that is an observer may become a voter, and its earlier fetch offsets then count towards
// commits. A node that is only a broker acknowledges nothing, so KraftLog::ProgressLoop() syncs its log in the
// background.
bool QuorumFollower::MustSyncBeforeFetch() const {
  const bool may_vote = member_.options().is_controller || member_.raft().is_voter();
  return may_vote && !member_.raft().is_leader();
}

std::optional<QuorumFollower::Plan> QuorumFollower::MakePlan() {
  using Kind = raft::FetchTarget::Kind;
  Plan plan{member_.raft().fetch_target()};
  plan.from = plan.target.leader;
  std::optional<env::Endpoint> endpoint;
  if (plan.target.kind == Kind::kLeader) endpoint = member_.names().AddressOf(plan.target.endpoints);
  if (plan.target.kind == Kind::kBootstrapServer) endpoint = NextBootstrapServer(&plan.from);
  if (!endpoint || member_.peers() == nullptr) return std::nullopt;
  // The fetch offset acknowledges all earlier records.
  DOHLE_CHECK(!member_.options().is_controller || !member_.log().store().unflushed());
  plan.endpoint = *std::move(endpoint);
  plan.log_end = member_.log().store().End();
  plan.high_watermark = member_.raft().high_watermark();
  if (!member_.log().repair().abstains()) plan.change = member_.raft().TakeOwnVoterChange(member_.NowMs());
  return plan;
}

env::Task<void> QuorumFollower::OnSilence(NodeId node, bool silent) {
  const env::LaneGuard in_lane = co_await member_.lane().Enter();
  if (member_.ended()) co_return;
  avoided_until_ms_.erase(node);
  const raft::VoterSet& voters = member_.raft().voters();
  // No other leader can be elected unless the remaining voters are a majority.
  if (!silent || voters.Find(node) == nullptr || voters.voters.size() <= voters.majority()) co_return;
  avoided_until_ms_[node] = member_.NowMs() + member_.options().timeouts.fetch_timeout_ms;
  if (member_.raft().leader_id() == node) (void)co_await member_.Step(raft::PeerDied{node});
}

// Rotates through the configured servers and the other voters, because either list may be out of date. A request
// to a silent voter would block the loop until it times out. While there is such a voter, the configured servers
// are skipped too, because their node ids are unknown.
std::optional<env::Endpoint> QuorumFollower::NextBootstrapServer(NodeId* id) {
  std::erase_if(avoided_until_ms_, [this](const auto& avoided) { return avoided.second <= member_.NowMs(); });
  // If a majority seems silent, this node is the one that is cut off.
  if (avoided_until_ms_.size() >= member_.raft().voters().majority()) avoided_until_ms_.clear();
  const std::vector<env::Endpoint>& servers = member_.options().bootstrap_servers;
  const std::vector<raft::Voter>& voters = member_.raft().voters().voters;
  const size_t count = servers.size() + voters.size();
  for (size_t tried = 0; tried < count; ++tried) {
    const size_t turn = next_bootstrap_++ % count;
    if (turn < servers.size() && avoided_until_ms_.empty()) return servers[turn];
    if (turn < servers.size()) continue;
    const raft::Voter& voter = voters[turn - servers.size()];
    const std::optional<env::Endpoint> endpoint = member_.names().AddressOf(voter.endpoints);
    if (voter.key.id == member_.local().id || !endpoint || avoided_until_ms_.contains(voter.key.id)) continue;
    *id = voter.key.id;
    return endpoint;
  }
  return std::nullopt;
}

// A name with several addresses, such as a headless Service, can lead to a node that never learns of the leader, and
// even to this node itself. Only a new connection can reach another address.
bool QuorumFollower::ReviewBootstrapServer(const Plan& plan, const raft::FetchResponse& response) {
  // Only the leader responds without an error.
  if (response.error == raft::RaftError::kNone) leaderless_since_ms_.clear();
  if (plan.from != kNoNode || response.leader.id != kNoNode) return false;
  // The name of a voter would only lead to the same node again.
  for (const raft::Voter& voter : member_.raft().voters().voters) {
    if (member_.names().AddressOf(voter.endpoints) == plan.endpoint) return false;
  }
  const int64_t now_ms = member_.NowMs();
  const auto since = leaderless_since_ms_.try_emplace(env::ToString(plan.endpoint), now_ms).first;
  if (now_ms - since->second < kLeaderlessReconnectMs) return false;
  leaderless_since_ms_.erase(since);
  return true;
}

bool QuorumFollower::IsStillValid(const Plan& plan) {
  return !member_.ended() && member_.raft().fetch_target() == plan.target &&
         member_.log().store().End() == plan.log_end;
}

env::Task<void> QuorumFollower::ReviewAbstention() {
  QuorumLog& quorum_log = member_.log();
  const raft::VoterSet& voters = quorum_log.control().Latest().voters;
  const LeaderEpoch epoch = member_.raft().epoch();
  const bool may_be_new = quorum_log.repair().may_be_new() && epoch == LeaderEpoch(0);
  if (member_.IsCaughtUp() || (may_be_new && new_quorum_.IsNew(voters, epoch))) {
    co_await member_.EndAbstention();
    co_return;
  }
  if (member_.NowMs() - abstention_logged_ms_ < kAbstentionLogIntervalMs) co_return;
  abstention_logged_ms_ = member_.NowMs();
  if (!may_be_new) {
    log::Warning(
        kLogModule,
        "This node does not take part in elections until it has fetched the metadata log from a leader. "
        "If a majority of the voters is in this state, no leader can be elected. In that case, run "
        "`kubectl dohle recover-quorum`, or `dohle-broker recover-quorum` without Kubernetes.");
  } else if (const std::vector<int32_t> missing = new_quorum_.Missing(voters); !missing.empty()) {
    log::Warning(kLogModule,
                 "This node has no metadata, and cannot distinguish a new cluster from a lost disk until all "
                 "voters have responded. Start these voters: {}.",
                 fmt::format("{}", fmt::join(missing, ", ")));
  }
}

env::Task<Status> QuorumFollower::Flush() {
  StatusOr<QuorumLog::SyncPlan> plan;
  raft::OffsetAndEpoch end;
  {
    const env::LaneGuard in_lane = co_await member_.lane().Enter();
    plan = co_await member_.log().PlanSync();
    end = member_.log().store().End();
    if (absl::IsDataLoss(plan.status())) member_.Fail(plan.status());
    if (!plan.ok()) co_return plan.status();
  }
  Status synced = co_await member_.log().Sync(*plan);
  const env::LaneGuard in_lane = co_await member_.lane().Enter();
  if (!synced.ok()) {
    // Only the sync of a directory fails temporarily, as for lack of file descriptors. It drops no records.
    if (!IsTransientDiskError(synced)) member_.Fail(synced);
    co_return synced;
  }
  storage::Log& log = member_.log().store().log();
  synced_end_ = end;
  if (plan->flush.offset > Offset(0)) log.MarkFlushed(plan->flush, member_.options().clock->WallTimeMs());
  if (member_.ended()) co_return synced;
  co_return co_await member_.Step(raft::Flushed{log.recovery_point()});
}

env::Task<StatusOr<RawResponse>> QuorumFollower::CallRaw(const Plan& plan, AnyRequest request,
                                                         kafka::VersionRange versions) {
  auto wake = std::make_shared<env::OneShot<bool>>();
  auto outcome = std::make_shared<Outcome>();
  {
    const env::LaneGuard in_lane = co_await member_.lane().Enter();
    if (!IsStillValid(plan)) co_return PlanChanged();
    member_.set_fetch_in_progress(wake);
  }
  env::Spawn(*member_.options().executor, Exchange(member_.peers(), plan.endpoint, std::move(request),
                                                   versions, wake, outcome, member_.tasks().Take()));
  const std::optional<bool> replied = co_await wake->WaitForever();
  if (!*replied) co_return PlanChanged();
  DOHLE_CHECK(outcome->has_value());
  co_return std::move(**outcome);
}

std::optional<QuorumFollower::BatchIdentity> QuorumFollower::LastBatch() {
  MetadataStore& store = member_.log().store();
  std::optional<BatchIdentity> last;
  if (store.end_offset() == store.StartOffset()) return last;
  const MetadataStore::Sink keep = [&last](const kafka::RecordBatchView& batch) {
    last = BatchIdentity{batch.base_offset(), batch.partition_leader_epoch(), batch.crc()};
    return OkStatus();
  };
  const Status read = store.Read(store.end_offset() - 1, store.end_offset(), 1, keep).status();
  if (absl::IsDataLoss(read)) member_.Fail(read);
  return last;
}

env::Task<bool> QuorumFollower::CompareHistory(const Plan& plan) {
  std::optional<BatchIdentity> own;
  {
    const env::LaneGuard in_lane = co_await member_.lane().Enter();
    if (IsStillValid(plan)) own = LastBatch();
  }
  if (!own) co_return true;
  const raft::FetchRequest position{member_.local(), plan.target.epoch, own->base_offset, own->epoch};
  kafka::FetchRequest request = ToWire(position, plan.high_watermark, /*max_wait_ms=*/0, member_.names());
  request.max_bytes = 1;  // The leader always returns the first batch.
  auto reply = co_await Call<kafka::FetchResponse>(plan, std::move(request));
  if (!reply.ok()) {
    if (!absl::IsCancelled(reply.status())) co_await ReportFailure(plan, reply.status());
    co_return false;
  }
  const std::optional<raft::FetchResponse> response = FromWire(reply->message, member_.names());
  if (!response || response->error != raft::RaftError::kNone) {
    (void)co_await HandleFetchResponse(plan, reply->message);
    co_return false;
  }
  // If the leader has no batch there or one of a newer epoch, the next fetch handles the divergence.
  kafka::BatchCursor cursor(RecordsOf(reply->message));
  const std::optional<kafka::RecordBatchView> other = cursor.Next();
  if (!other || other->partition_leader_epoch() > own->epoch || other->crc() == own->crc) co_return true;
  if (!other->CrcMatches()) co_return false;
  const env::LaneGuard in_lane = co_await member_.lane().Enter();
  member_.Fail(member_.log().OtherHistoryError(fmt::format(
      "lacks the committed records of this node, because it has other records at offset {} in epoch {}",
      own->base_offset.value(), own->epoch.value())));
  co_return false;
}

env::Task<bool> QuorumFollower::Fetch(const Plan& plan) {
  // The wait is below half of the fetch timeout, because the leader contacts voters that have been silent for
  // that long.
  const raft::RaftTimeouts& timeouts = member_.options().timeouts;
  const auto max_wait_ms =
      static_cast<int32_t>(std::min(timeouts.fetch_timeout_ms, timeouts.request_timeout_ms) * 2 / 5);
  const raft::FetchRequest position{member_.local(), plan.target.epoch, plan.log_end.offset,
                                    plan.log_end.epoch};
  kafka::FetchRequest request = ToWire(position, plan.high_watermark, max_wait_ms, member_.names());
  auto reply = co_await Call<kafka::FetchResponse>(plan, std::move(request));
  if (absl::IsCancelled(reply.status())) co_return true;
  if (!reply.ok()) {
    co_await ReportFailure(plan, reply.status());
    co_return false;
  }
  co_return co_await HandleFetchResponse(plan, reply->message);
}

env::Task<bool> QuorumFollower::HandleFetchResponse(const Plan& plan, const kafka::FetchResponse& message) {
  std::optional<raft::FetchResponse> response = FromWire(message, member_.names());
  if (!response) {
    const ErrorCode error = kafka::ErrorFromCode(message.error_code);
    log::Warning(kLogModule, "The node at {} rejected a fetch of the metadata log with {}.{}",
                 env::ToString(plan.endpoint), kafka::Name(error),
                 error == ErrorCode::kInconsistentClusterId
                     ? " The volumes of the two nodes belong to different clusters. Compare cluster.id in "
                       "their meta.properties files."
                     : "");
    const env::LaneGuard in_lane = co_await member_.lane().Enter();
    unanswered_.OnRefusal(env::ToString(plan.endpoint));
    if (!member_.ended()) (void)co_await member_.Step(raft::RequestFailed{plan.from});
    co_return false;
  }
  FetchedRecords fetched{RecordsOf(message), std::nullopt, false};
  const bool refused = response->error != raft::RaftError::kNone;
  env::LaneGuard in_lane = co_await member_.lane().Enter();
  refused ? unanswered_.OnRefusal(env::ToString(plan.endpoint)) : unanswered_.OnSuccess();
  if (!IsStillValid(plan)) co_return true;
  new_quorum_.RecordResponse(plan.from, *response);
  const bool reconnect = ReviewBootstrapServer(plan, *response);
  if (!refused && !response->diverging && !response->snapshot) compared_epoch_ = plan.target.epoch;
  const Status performed = co_await member_.OnFetchResponse(plan.from, *std::move(response), &fetched);
  in_lane.Leave();
  if (reconnect) member_.peers()->Disconnect(plan.endpoint, Traffic::kFetch);
  if (fetched.snapshot) co_return co_await FetchSnapshot(plan, *fetched.snapshot);
  co_return performed.ok() && !fetched.append_failed && !refused;
}

void QuorumFollower::LogLastingFailure(const Plan& plan, const Status& status) {
  const std::string address = env::ToString(plan.endpoint);
  if (!unanswered_.OnFailure(address, member_.raft().high_watermark(), member_.NowMs())) return;
  const bool unreachable = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
  log::Warning(kLogModule, "Cannot fetch the metadata log from {}: {}. {}", address, Message(status),
               unreachable
                   ? "Check that the controller runs, and that this node can resolve and reach its address."
                   : "Check the logs of both nodes, and that their controller listeners have the same TLS "
                     "and SASL settings.");
}

env::Task<void> QuorumFollower::ReportFailure(const Plan& plan, Status status) {
  {
    const env::LaneGuard in_lane = co_await member_.lane().Enter();
    if (member_.ended()) co_return;
    LogLastingFailure(plan, status);
    (void)co_await member_.Step(raft::RequestFailed{plan.from});
  }
  // A broken connection suggests that the peer's process has ended. A refused new connection confirms it, so
  // that an election can start without waiting for the fetch timeout.
  bool gone = absl::IsUnavailable(status);
  if (absl::IsAborted(status))
    gone = co_await member_.peers()->RefusesConnections(plan.endpoint, Traffic::kFetch);
  if (!gone || plan.from == kNoNode) co_return;
  const env::LaneGuard in_lane = co_await member_.lane().Enter();
  if (member_.ended()) co_return;
  (void)co_await member_.Step(raft::PeerDied{plan.from});
}

template <typename Response, typename Request>
env::Task<std::optional<ErrorCode>> QuorumFollower::SendRequest(const Plan& plan, Request request,
                                                                int16_t min_version) {
  const kafka::VersionRange versions{min_version, Request::kVersions.max};
  const auto reply = co_await Call<Response>(plan, std::move(request), versions);
  if (absl::IsUnimplemented(reply.status())) co_return ErrorCode::kUnsupportedVersion;
  if (!reply.ok()) co_return std::nullopt;
  co_return static_cast<ErrorCode>(reply->message.error_code);
}

env::Task<void> QuorumFollower::RequestVoterChange(const Plan& plan) {
  DOHLE_CHECK(plan.target.kind == raft::FetchTarget::Kind::kLeader);
  const auto* update = std::get_if<raft::UpdateVoterRequest>(&*plan.change);
  std::optional<ErrorCode> error;
  std::string_view what;
  if (update != nullptr) {
    what = "update this voter's endpoints";
    kafka::UpdateRaftVoterRequest request = ToWire(update->voter, plan.target.epoch, member_.names());
    error = co_await SendRequest<kafka::UpdateRaftVoterResponse>(plan, std::move(request));
  } else if (const auto* add = std::get_if<raft::AddVoterRequest>(&*plan.change)) {
    what = "add this node to the voters";
    kafka::AddRaftVoterRequest request = AdditionToWire(add->voter, member_.names());
    // The response must not wait for the commit, because the commit may depend on this node's next fetch.
    error = co_await SendRequest<kafka::AddRaftVoterResponse>(plan, std::move(request),
                                                              kFirstVersionWithoutWaiting);
  } else {
    what = "remove the voter that has this node's id and an old directory id";
    kafka::RemoveRaftVoterRequest request =
        RemovalToWire(std::get<raft::RemoveVoterRequest>(*plan.change).voter, member_.names());
    error = co_await SendRequest<kafka::RemoveRaftVoterResponse>(plan, std::move(request));
  }
  if (!error) co_return;  // The next fetch will reveal the cause.
  const bool done = *error == ErrorCode::kNone;
  env::LaneGuard in_lane = co_await member_.lane().Enter();
  const bool is_static = member_.log().KraftVersion() < 1;
  // Leaders before Kafka 4.1 reject updates from static voters, so a retry would be pointless.
  if (update != nullptr && (done || (is_static && *error == ErrorCode::kUnsupportedVersion))) {
    member_.raft().OnOwnUpdateAccepted(plan.target.epoch);
  }
  in_lane.Leave();
  if (is_static) co_return;
  if (done) {
    log::Info(kLogModule, "The leader of the metadata quorum accepted the request to {}.", what);
  } else {
    log::Warning(kLogModule, "The leader of the metadata quorum rejected the request to {}: {}", what,
                 kafka::Name(*error));
  }
}

// ---- Snapshots

env::Task<bool> QuorumFollower::FetchSnapshot(const Plan& plan, raft::OffsetAndEpoch id) {
  log::Info(kLogModule, "Fetching the metadata snapshot that ends at offset {}.", id.offset.value());
  Download download{id, member_.log().store().SnapshotPath(id) + ".part"};
  Status status = co_await FetchChunks(plan, &download);
  if (status.ok()) status = co_await Install(plan, &download);
  if (status.ok()) co_return true;
  download.file.reset();
  absl::AnyInvocable<Status()> remove = [&] { return member_.options().file_system->Remove(download.path); };
  (void)co_await env::RunBlocking<Status>(*member_.options().blocking_pool, std::move(remove));
  if (absl::IsCancelled(status)) co_return true;
  log::Warning(kLogModule, "Cannot fetch the metadata snapshot: {}", Message(status));
  if (absl::IsFailedPrecondition(status)) {
    // This error does not mean that the leader is down. The pause is longer than the usual backoff, because a
    // disk can stay full for a long time.
    const int64_t pause_ms = member_.options().timeouts.fetch_timeout_ms / 4;
    co_await member_.fetch_event().WaitFor(absl::Milliseconds(pause_ms));
  } else {
    co_await ReportFailure(plan, status);
  }
  co_return false;
}

env::Task<Status> QuorumFollower::FetchChunks(const Plan& plan, Download* download) {
  while (!download->complete) {
    raft::FetchSnapshotRequest wanted{member_.local(), plan.target.epoch, download->id};
    kafka::FetchSnapshotRequest request =
        ToWire(wanted, download->position, kSnapshotChunkBytes, member_.names());
    DOHLE_CO_ASSIGN_OR_RETURN(auto reply,
                              co_await Call<kafka::FetchSnapshotResponse>(plan, std::move(request)));
    DOHLE_CO_ASSIGN_OR_RETURN(const std::string chunk, co_await HandleChunk(plan, reply.message, download));
    env::FileSystem* file_system = member_.options().file_system;
    absl::AnyInvocable<Status()> write = [file_system, download, &chunk]() -> Status {
      if (download->file == nullptr) {
        DOHLE_RETURN_IF_ERROR(file_system->Remove(download->path));
        DOHLE_ASSIGN_OR_RETURN(download->file, file_system->Open(download->path, env::OpenMode::kCreate));
      }
      DOHLE_RETURN_IF_ERROR(download->file->WriteAt(download->position, chunk));
      return download->complete ? download->file->Sync() : OkStatus();
    };
    const Status written = co_await RunWithKeepAlive(plan, download->id, std::move(write));
    if (!written.ok()) co_return LocalError(written);
    download->position += chunk.size();
  }
  co_return OkStatus();
}

env::Task<StatusOr<std::string>> QuorumFollower::HandleChunk(const Plan& plan,
                                                             const kafka::FetchSnapshotResponse& message,
                                                             Download* download) {
  const std::optional<raft::FetchResponse> response = FromWire(message, member_.names());
  if (!response)
    co_return InvalidArgumentError("the response has the error {}",
                                   kafka::Name(kafka::ErrorFromCode(message.error_code)));
  {
    const env::LaneGuard in_lane = co_await member_.lane().Enter();
    if (!IsStillValid(plan)) co_return PlanChanged();
    raft::Input input = raft::FetchSnapshotResponseReceived{plan.from, response->error, response->leader};
    const Status performed = co_await member_.Step(input);
    if (!performed.ok()) co_return LocalError(performed);
  }
  const auto& chunk = message.topics[0].partitions[0];
  if (response->error != raft::RaftError::kNone)
    co_return FailedPreconditionError("the response has the error {}",
                                      kafka::Name(kafka::ErrorFromCode(chunk.error_code)));
  const std::string_view bytes = chunk.unaligned_records.contiguous();
  const uint64_t end = download->position + bytes.size();
  const raft::OffsetAndEpoch id{Offset(chunk.snapshot_id.end_offset), LeaderEpoch(chunk.snapshot_id.epoch)};
  if (chunk.size > kMaxFetchedSnapshotBytes) {
    co_return FailedPreconditionError("the snapshot has {} bytes, and the limit is {} bytes", chunk.size,
                                      kMaxFetchedSnapshotBytes);
  }
  if (id != download->id || chunk.position != static_cast<int64_t>(download->position) || bytes.empty() ||
      chunk.size < static_cast<int64_t>(end)) {
    co_return FailedPreconditionError(
        "the leader sent an unexpected chunk of {} bytes (snapshot size {}, position {})", bytes.size(),
        chunk.size, chunk.position);
  }
  download->complete = chunk.size == static_cast<int64_t>(end);
  co_return std::string(bytes);
}

env::Task<Status> QuorumFollower::RunWithKeepAlive(const Plan& plan, raft::OffsetAndEpoch snapshot,
                                                   absl::AnyInvocable<Status()> work) {
  const auto done = std::make_shared<env::StopSignal>();
  env::Spawn(*member_.options().executor, KeepAliveLoop(plan, snapshot, done, member_.tasks().Take()));
  Status status = co_await env::RunBlocking<Status>(*member_.options().blocking_pool, std::move(work));
  done->Stop();
  co_return status;
}

env::Task<void> QuorumFollower::KeepAliveLoop(Plan plan, raft::OffsetAndEpoch snapshot,
                                              std::shared_ptr<env::StopSignal> done,
                                              env::RunningTasks::Hold) {
  const absl::Duration pause = absl::Milliseconds(member_.options().timeouts.fetch_timeout_ms / 4);
  while (!co_await done->SleepFor(pause)) {
    const raft::FetchSnapshotRequest wanted{member_.local(), plan.target.epoch, snapshot};
    kafka::FetchSnapshotRequest request = ToWire(wanted, 0, 1, member_.names());
    const auto reply = co_await Call<kafka::FetchSnapshotResponse>(plan, std::move(request));
    if (absl::IsCancelled(reply.status())) co_return;
    std::optional<raft::FetchResponse> response;
    if (reply.ok()) response = FromWire(reply->message, member_.names());
    if (!response) continue;  // The state machine's fetch timeout handles a silent leader.
    // This request only proves that the leader is alive. A deleted snapshot is noticed with the next chunk.
    const bool exists = response->error != raft::RaftError::kSnapshotNotFound;
    const env::LaneGuard in_lane = co_await member_.lane().Enter();
    if (!IsStillValid(plan)) co_return;
    raft::Input input = raft::FetchSnapshotResponseReceived{
        plan.from, exists ? response->error : raft::RaftError::kNone, response->leader};
    (void)co_await member_.Step(input);
  }
}

env::Task<Status> QuorumFollower::Install(const Plan& plan, Download* download) {
  env::FileSystem* file_system = member_.options().file_system;
  DOHLE_CHECK(download->complete);
  LogReplay replay = LogReplay::ForFullImage();
  absl::AnyInvocable<Status()> read = [file_system, download, &replay] {
    return ReadSnapshot(*file_system, {download->id, download->path, download->position}, &replay);
  };
  Status status = co_await RunWithKeepAlive(plan, download->id, std::move(read));
  if (!status.ok()) co_return LocalError(status);

  const env::LaneGuard in_lane = co_await member_.lane().Enter();
  if (!IsStillValid(plan)) co_return PlanChanged();
  if (const Status same = member_.log().CheckSameHistory(replay.image()); !same.ok()) {
    member_.Fail(same);
    co_return PlanChanged();
  }
  MetadataStore& store = member_.log().store();
  const int64_t generation = recovery::GenerationOf(download->id.offset.value());
  const bool recovered =
      plan.log_end.offset > Offset(0) && generation > recovery::GenerationOf(plan.log_end.offset.value());
  absl::AnyInvocable<Status()> name = [file_system, download, &store, recovered, generation]() -> Status {
    if (recovered) DOHLE_RETURN_IF_ERROR(KeepLogBeforeRecovery(*file_system, store.directory(), generation));
    DOHLE_RETURN_IF_ERROR(file_system->MakeReadOnly(download->path));
    DOHLE_RETURN_IF_ERROR(file_system->Rename(download->path, store.SnapshotPath(download->id)));
    return file_system->SyncDirectory(store.directory());
  };
  status = co_await env::RunBlocking<Status>(*member_.options().blocking_pool, std::move(name));
  // The log is unchanged, so the snapshot can simply be fetched again.
  if (IsTransientDiskError(status)) co_return LocalError(status);
  absl::AnyInvocable<Status()> take = [download, &store] {
    store.AddSnapshot(download->id);
    return store.ResetLogToLatestSnapshot();
  };
  if (status.ok())
    status = co_await env::RunBlocking<Status>(*member_.options().blocking_pool, std::move(take));
  // A process that has never learned a high watermark has published no metadata.
  if (status.ok() && recovered && member_.raft().high_watermark() > Offset(0)) status = RestartForRecovery();
  if (!status.ok()) {
    member_.Fail(status);
    co_return status;
  }
  co_return co_await member_.OnSnapshotInstalled(std::move(replay));
}

}  // namespace dohle::metadata
