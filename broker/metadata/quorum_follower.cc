#include "broker/metadata/quorum_follower.h"

#include <algorithm>
#include <utility>

#include "lib/base/log.h"
#include "lib/env/blocking_pool.h"
#include "lib/kafka/messages/add_raft_voter_request.h"
#include "lib/kafka/messages/add_raft_voter_response.h"
#include "lib/kafka/messages/remove_raft_voter_request.h"
#include "lib/kafka/messages/remove_raft_voter_response.h"
#include "lib/kafka/messages/update_raft_voter_request.h"
#include "lib/kafka/messages/update_raft_voter_response.h"

namespace dohle::metadata {
namespace {

constexpr std::string_view kModule = "metadata";
constexpr int32_t kSnapshotChunkBytes = 1 << 20;    // controller.quorum.fetch.snapshot.max.bytes
constexpr int16_t kFirstVersionWithoutWaiting = 1;  // A version of AddRaftVoter (KIP-1186).
// A snapshot is verified in memory. This size is enough for several million partitions.
constexpr int64_t kMaxSnapshotBytes = int64_t{1} << 30;

using kafka::ErrorCode;
using kafka::client::AnyRequest;
using kafka::client::RawResponse;
using Outcome = std::optional<StatusOr<RawResponse>>;

env::Task<void> Exchange(QuorumPeers* peers, env::Endpoint to, AnyRequest request,
                         kafka::VersionRange versions, QuorumMember::Wake wake,
                         std::shared_ptr<Outcome> outcome, env::RunningTasks::Hold) {
  auto response = co_await peers->CallRaw(std::move(to), Traffic::kFetch, std::move(request), versions);
  outcome->emplace(std::move(response));
  wake->Set(true);
}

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
      if (ended()) co_return;
      unflushed = MustSyncBeforeFetch() && member_.store().unflushed();
      if (!unflushed && member_.repair().in_progress()) co_await member_.FinishRepairIfCaughtUp();
      if (!unflushed) plan = MakePlan();
    }
    if (unflushed) {
      const Status flushed = co_await Flush();
      if (!flushed.ok()) co_await member_.fetch_bell().WaitFor(backoff);
      continue;
    }
    if (!plan) {
      co_await member_.fetch_bell().WaitFor(absl::Hours(1));
      continue;
    }
    if (plan->change) co_await RequestVoterChange(*plan);
    const bool at_once = co_await Fetch(*plan);
    if (!at_once) co_await member_.fetch_bell().WaitFor(backoff);
  }
}

// A controller that is an observer may become a voter, and its earlier fetch offsets then count towards
// commits. A node that is only a broker can fetch lost records again, so it leaves the writeback to the
// operating system, as Apache Kafka does.
bool QuorumFollower::MustSyncBeforeFetch() const {
  const bool may_vote = member_.options().is_controller || member_.raft().is_voter();
  return may_vote && !member_.raft().is_leader();
}

std::optional<QuorumFollower::Plan> QuorumFollower::MakePlan() {
  using Kind = raft::Raft::FetchTarget::Kind;
  Plan plan;
  plan.target = member_.raft().fetch_target();
  plan.from = plan.target.leader;
  std::optional<env::Endpoint> endpoint;
  if (plan.target.kind == Kind::kLeader) endpoint = member_.EndpointOf(plan.target.endpoints);
  if (plan.target.kind == Kind::kBootstrapServer) endpoint = NextBootstrapServer(&plan.from);
  if (!endpoint || member_.peers() == nullptr) return std::nullopt;
  plan.endpoint = *std::move(endpoint);
  plan.log_end = member_.store().End();
  plan.request = {member_.local(), plan.target.epoch, plan.log_end.offset, plan.log_end.epoch};
  plan.high_watermark = member_.raft().high_watermark();
  if (!member_.repair().in_progress()) plan.change = member_.raft().TakeSelfVoterChange(member_.NowMs());
  return plan;
}

// Rotates through the configured servers and the other voters, because either list may be out of date.
std::optional<env::Endpoint> QuorumFollower::NextBootstrapServer(NodeId* id) {
  const std::vector<env::Endpoint>& servers = member_.options().bootstrap_servers;
  const std::vector<raft::Voter>& voters = member_.raft().voters().voters;
  const size_t count = servers.size() + voters.size();
  for (size_t tried = 0; tried < count; ++tried) {
    const size_t turn = next_bootstrap_++ % count;
    if (turn < servers.size()) return servers[turn];
    const raft::Voter& voter = voters[turn - servers.size()];
    const std::optional<env::Endpoint> endpoint = member_.EndpointOf(voter.endpoints);
    if (voter.key.id == member_.local().id || !endpoint) continue;
    *id = voter.key.id;
    return endpoint;
  }
  return std::nullopt;
}

bool QuorumFollower::IsStillValid(const Plan& plan) {
  return !ended() && member_.raft().fetch_target() == plan.target && member_.store().End() == plan.log_end;
}

env::Task<Status> QuorumFollower::Flush() {
  StatusOr<storage::FlushPlan> plan = Status(StatusCode::kUnavailable, "");
  {
    const env::LaneGuard in_lane = co_await member_.lane().Enter();
    plan = member_.store().log().PlanFlush();
    if (absl::IsDataLoss(plan.status())) member_.Fail(plan.status());
    if (!plan.ok()) co_return plan.status();
  }
  absl::AnyInvocable<Status()> sync = [this, plan = *plan] {
    return member_.options().metrics.flush_times.Measure([&plan] { return plan.Execute(); });
  };
  Status synced = co_await env::RunBlocking<Status>(*member_.options().blocking_pool, std::move(sync));
  const env::LaneGuard in_lane = co_await member_.lane().Enter();
  if (!synced.ok()) {
    member_.Fail(synced);
    co_return synced;
  }
  storage::Log& log = member_.store().log();
  log.MarkFlushed(*plan, member_.options().clock->WallTimeMs());
  if (ended()) co_return synced;
  co_return co_await member_.Perform(member_.Step(raft::Flushed{log.recovery_point()}));
}

env::Task<StatusOr<RawResponse>> QuorumFollower::CallRaw(const Plan& plan, AnyRequest request,
                                                         kafka::VersionRange versions) {
  auto wake = std::make_shared<env::OneShot<bool>>();
  auto outcome = std::make_shared<Outcome>();
  {
    const env::LaneGuard in_lane = co_await member_.lane().Enter();
    if (!IsStillValid(plan)) co_return MakeStatus(StatusCode::kCancelled, "the leader has changed");
    member_.set_fetch_in_progress(wake);
  }
  env::Spawn(*member_.options().executor, Exchange(member_.peers(), plan.endpoint, std::move(request),
                                                   versions, wake, outcome, member_.tasks().Take()));
  const std::optional<bool> answered = co_await wake->WaitForever();
  if (!*answered) co_return MakeStatus(StatusCode::kCancelled, "the leader has changed");
  co_return std::move(**outcome);
}

env::Task<bool> QuorumFollower::Fetch(const Plan& plan) {
  // The wait is below half of the fetch timeout, because the leader contacts voters that have been silent for
  // that long.
  const QuorumTimeouts& timeouts = member_.options().timeouts;
  FetchLimits limits;
  limits.max_wait_ms =
      static_cast<int32_t>(std::min(timeouts.fetch_timeout_ms, timeouts.request_timeout_ms) * 2 / 5);
  kafka::FetchRequest request = ToWire(plan.request, plan.high_watermark, limits, member_.names());
  auto answer = co_await Call<kafka::FetchResponse>(plan, std::move(request));
  if (absl::IsCancelled(answer.status())) co_return true;
  if (!answer.ok()) {
    co_await ReportFailure(plan, answer.status());
    co_return false;
  }
  co_return co_await HandleFetchResponse(plan, answer->message);
}

env::Task<bool> QuorumFollower::HandleFetchResponse(const Plan& plan, const kafka::FetchResponse& message) {
  std::optional<raft::FetchResponse> response = FromWire(message, member_.names());
  if (!response) {
    log::Warning(kModule, "The node at {} rejected a fetch of the metadata log with error code {}.",
                 env::ToString(plan.endpoint), message.error_code);
    co_await ReportFailure(
        plan, MakeStatus(StatusCode::kInvalidArgument, "the response has error code {}", message.error_code));
    co_return false;
  }
  Fetched fetched{RecordsOf(message), std::nullopt, false};
  bool appended = false;
  bool refused = false;
  {
    const env::LaneGuard in_lane = co_await member_.lane().Enter();
    if (!IsStillValid(plan)) co_return true;
    member_.RecordCommittedInLane(*response);
    refused = response->error != raft::RaftError::kNone;
    raft::Input input = raft::FetchResponseReceived{plan.from, *std::move(response)};
    const Status performed = co_await member_.Perform(member_.Step(input), &fetched);
    appended = performed.ok() && !fetched.append_failed;
  }
  if (fetched.snapshot) co_return co_await FetchSnapshot(plan, *fetched.snapshot);
  co_return appended && !refused;
}

env::Task<void> QuorumFollower::ReportFailure(const Plan& plan, Status status) {
  {
    const env::LaneGuard in_lane = co_await member_.lane().Enter();
    if (ended()) co_return;
    (void)co_await member_.Perform(member_.Step(raft::RequestFailed{plan.from}));
  }
  // A broken connection suggests that the peer's process has ended. A refused new connection confirms it, so
  // that an election can start without waiting for the fetch timeout.
  bool gone = absl::IsUnavailable(status);
  if (absl::IsAborted(status))
    gone = co_await member_.peers()->RefusesConnections(plan.endpoint, Traffic::kFetch);
  if (!gone || plan.from == kNoNode) co_return;
  const env::LaneGuard in_lane = co_await member_.lane().Enter();
  if (ended()) co_return;
  (void)co_await member_.Perform(member_.Step(raft::PeerDied{plan.from}));
}

template <typename Response, typename Request>
env::Task<std::optional<ErrorCode>> QuorumFollower::SendRequest(const Plan& plan, Request request,
                                                                kafka::VersionRange versions) {
  const auto answer = co_await Call<Response>(plan, std::move(request), versions);
  if (absl::IsUnimplemented(answer.status())) co_return ErrorCode::kUnsupportedVersion;
  if (!answer.ok()) co_return std::nullopt;
  co_return static_cast<ErrorCode>(answer->message.error_code);
}

env::Task<void> QuorumFollower::RequestVoterChange(const Plan& plan) {
  using Kind = raft::Raft::SelfVoterChange::Kind;
  const raft::Voter& voter = plan.change->voter;
  std::optional<ErrorCode> error;
  std::string_view what;
  switch (plan.change->kind) {
    case Kind::kUpdate: {
      what = "update this voter's endpoints";
      kafka::UpdateRaftVoterRequest request = ToWire(voter, plan.target.epoch, member_.names());
      error =
          co_await SendRequest<kafka::UpdateRaftVoterResponse>(plan, std::move(request), request.kVersions);
      break;
    }
    case Kind::kAdd: {
      what = "add this node to the voters";
      kafka::AddRaftVoterRequest request = AdditionToWire(voter, member_.names());
      // The response must not wait for the commit, because the commit may depend on this node's next fetch.
      kafka::VersionRange versions = kafka::AddRaftVoterRequest::kVersions;
      versions.min = kFirstVersionWithoutWaiting;
      error = co_await SendRequest<kafka::AddRaftVoterResponse>(plan, std::move(request), versions);
      break;
    }
    case Kind::kRemove: {
      what = "remove the voter that has this node's id and an old directory id";
      kafka::RemoveRaftVoterRequest request = RemovalToWire(voter.key, member_.names());
      error =
          co_await SendRequest<kafka::RemoveRaftVoterResponse>(plan, std::move(request), request.kVersions);
      break;
    }
  }
  if (!error) co_return;  // The next fetch will reveal the cause.
  const bool done = *error == ErrorCode::kNone;
  const bool is_static = member_.KraftVersion() < 1;
  // Leaders before Kafka 4.1 reject updates from static voters, so a retry would be pointless.
  if (plan.change->kind == Kind::kUpdate &&
      (done || (is_static && *error == ErrorCode::kUnsupportedVersion))) {
    const env::LaneGuard in_lane = co_await member_.lane().Enter();
    member_.raft().OnSelfUpdateAccepted(plan.target.epoch);
  }
  if (is_static) co_return;
  if (done) {
    log::Info(kModule, "The leader of the metadata quorum accepted the request to {}.", what);
  } else {
    log::Warning(kModule, "The leader of the metadata quorum rejected the request to {}: {}", what,
                 kafka::Name(*error));
  }
}

// ---- Snapshots

env::Task<bool> QuorumFollower::FetchSnapshot(const Plan& plan, raft::OffsetAndEpoch id) {
  log::Info(kModule, "Fetching the metadata snapshot that ends at offset {}.", id.offset.value());
  Download download{id, member_.store().SnapshotPath(id) + ".part"};
  Status status = co_await FetchChunks(plan, &download);
  if (status.ok()) status = co_await Install(plan, &download);
  if (status.ok()) co_return true;
  env::FileSystem* file_system = member_.options().file_system;
  download.file.reset();
  absl::AnyInvocable<Status()> remove = [file_system, path = download.path] {
    return file_system->Remove(path);
  };
  (void)co_await env::RunBlocking<Status>(*member_.options().blocking_pool, std::move(remove));
  if (absl::IsCancelled(status)) co_return true;
  log::Warning(kModule, "Cannot fetch the metadata snapshot: {}", Message(status));
  if (absl::IsFailedPrecondition(status)) {
    // This error does not mean that the leader is down. The pause is longer than the usual backoff, because a
    // disk can stay full for a long time.
    const int64_t pause_ms = member_.options().timeouts.fetch_timeout_ms / 4;
    co_await member_.fetch_bell().WaitFor(absl::Milliseconds(pause_ms));
  } else {
    co_await ReportFailure(plan, status);
  }
  co_return false;
}

env::Task<Status> QuorumFollower::FetchChunks(const Plan& plan, Download* download) {
  while (!download->complete) {
    raft::FetchSnapshotRequest asked{member_.local(), plan.target.epoch, download->id};
    kafka::FetchSnapshotRequest request =
        ToWire(asked, download->position, kSnapshotChunkBytes, member_.names());
    auto answer = co_await Call<kafka::FetchSnapshotResponse>(plan, std::move(request));
    if (!answer.ok()) co_return answer.status();
    StatusOr<std::string> chunk = co_await HandleChunk(plan, answer->message, download);
    if (!chunk.ok()) co_return chunk.status();
    env::FileSystem* file_system = member_.options().file_system;
    absl::AnyInvocable<Status()> write = [file_system, download, &chunk]() -> Status {
      if (download->file == nullptr) {
        DOHLE_RETURN_IF_ERROR(file_system->Remove(download->path));
        DOHLE_ASSIGN_OR_RETURN(download->file, file_system->Open(download->path, env::OpenMode::kCreate));
      }
      DOHLE_RETURN_IF_ERROR(download->file->WriteAt(download->position, *chunk));
      return download->complete ? download->file->Sync() : OkStatus();
    };
    const Status written = co_await RunWithKeepAlive(plan, download->id, std::move(write));
    if (!written.ok()) co_return MakeStatus(StatusCode::kFailedPrecondition, "{}", Message(written));
    download->position += chunk->size();
  }
  co_return OkStatus();
}

env::Task<StatusOr<std::string>> QuorumFollower::HandleChunk(const Plan& plan,
                                                             const kafka::FetchSnapshotResponse& message,
                                                             Download* download) {
  const std::optional<raft::FetchResponse> response = FromWire(message, member_.names());
  if (!response)
    co_return MakeStatus(StatusCode::kInvalidArgument, "the response has error code {}", message.error_code);
  {
    const env::LaneGuard in_lane = co_await member_.lane().Enter();
    if (!IsStillValid(plan)) co_return MakeStatus(StatusCode::kCancelled, "the leader has changed");
    raft::Input input = raft::FetchSnapshotResponseReceived{plan.from, response->error, response->leader};
    const Status performed = co_await member_.Perform(member_.Step(input));
    if (!performed.ok()) co_return MakeStatus(StatusCode::kFailedPrecondition, "{}", Message(performed));
  }
  const auto& chunk = message.topics[0].partitions[0];
  if (response->error != raft::RaftError::kNone)
    co_return MakeStatus(StatusCode::kFailedPrecondition, "the response has error code {}", chunk.error_code);
  const std::string_view bytes = chunk.unaligned_records.contiguous();
  const uint64_t end = download->position + bytes.size();
  const raft::OffsetAndEpoch id{Offset(chunk.snapshot_id.end_offset), LeaderEpoch(chunk.snapshot_id.epoch)};
  if (chunk.size > kMaxSnapshotBytes) {
    co_return MakeStatus(StatusCode::kFailedPrecondition,
                         "the snapshot has {} bytes, and the limit is {} bytes", chunk.size,
                         kMaxSnapshotBytes);
  }
  if (id != download->id || chunk.position != static_cast<int64_t>(download->position) || bytes.empty() ||
      chunk.size < static_cast<int64_t>(end)) {
    co_return MakeStatus(StatusCode::kFailedPrecondition,
                         "the leader sent an unexpected chunk of {} bytes (snapshot size {}, position {})",
                         bytes.size(), chunk.size, chunk.position);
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
    const raft::FetchSnapshotRequest asked{member_.local(), plan.target.epoch, snapshot};
    kafka::FetchSnapshotRequest request = ToWire(asked, 0, 1, member_.names());
    const auto answer = co_await Call<kafka::FetchSnapshotResponse>(plan, std::move(request));
    if (absl::IsCancelled(answer.status())) co_return;
    std::optional<raft::FetchResponse> response;
    if (answer.ok()) response = FromWire(answer->message, member_.names());
    if (!response) continue;  // The state machine's fetch timeout handles a silent leader.
    // This request only proves that the leader is alive. A deleted snapshot is noticed with the next chunk.
    const bool there = response->error != raft::RaftError::kSnapshotNotFound;
    const env::LaneGuard in_lane = co_await member_.lane().Enter();
    if (!IsStillValid(plan)) co_return;
    raft::Input input = raft::FetchSnapshotResponseReceived{
        plan.from, there ? response->error : raft::RaftError::kNone, response->leader};
    (void)co_await member_.Perform(member_.Step(input));
  }
}

env::Task<Status> QuorumFollower::Install(const Plan& plan, Download* download) {
  env::FileSystem* file_system = member_.options().file_system;
  LogReplay replay(std::make_shared<const MetadataImage>());
  replay.MarkFullImage();
  absl::AnyInvocable<Status()> read = [file_system, download, &replay] {
    return ReadSnapshot(*file_system, {download->id, download->path, download->position}, &replay);
  };
  Status status = co_await RunWithKeepAlive(plan, download->id, std::move(read));
  if (!status.ok()) co_return MakeStatus(StatusCode::kFailedPrecondition, "{}", Message(status));

  const env::LaneGuard in_lane = co_await member_.lane().Enter();
  if (!IsStillValid(plan)) co_return MakeStatus(StatusCode::kCancelled, "the leader has changed");
  MetadataStore& store = member_.store();
  absl::AnyInvocable<Status()> name = [file_system, download, &store]() -> Status {
    DOHLE_RETURN_IF_ERROR(file_system->MakeReadOnly(download->path));
    return file_system->Rename(download->path, store.SnapshotPath(download->id));
  };
  status = co_await env::RunBlocking<Status>(*member_.options().blocking_pool, std::move(name));
  // The log is unchanged, so the snapshot can simply be fetched again.
  if (IsTransientDiskError(status))
    co_return MakeStatus(StatusCode::kFailedPrecondition, "{}", Message(status));
  absl::AnyInvocable<Status()> take = [file_system, download, &store]() -> Status {
    DOHLE_RETURN_IF_ERROR(file_system->SyncDirectory(store.directory()));
    store.AddSnapshot(download->id);
    return store.ResetLogToLatestSnapshot();
  };
  if (status.ok())
    status = co_await env::RunBlocking<Status>(*member_.options().blocking_pool, std::move(take));
  if (!status.ok()) {
    member_.Fail(status);
    co_return status;
  }
  co_return co_await member_.OnSnapshotInstalled(std::move(replay));
}

}  // namespace dohle::metadata
