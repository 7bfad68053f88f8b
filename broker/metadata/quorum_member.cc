#include "broker/metadata/quorum_member.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "broker/metadata/rules.h"
#include "broker/raft/epoch_limit.h"
#include "lib/base/log.h"
#include "lib/env/blocking_pool.h"

namespace dohle::metadata {
namespace {

constexpr int16_t kFirstVersionWithPreVote = 2;
constexpr int64_t kLongestTimerMs = 3'600'000;
constexpr int64_t kDiskFullLogIntervalMs = 10'000;
constexpr absl::Duration kHandOverTimeout = absl::Milliseconds(400);

}  // namespace

QuorumMember::QuorumMember(const MetadataLogOptions& options, QuorumHandler& handler)
    : options_(options),
      handler_(handler),
      names_{options.cluster_id,
             options.controller_endpoints.empty() ? "" : options.controller_endpoints.front().name},
      store_(*options.file_system, env::JoinPath(options.log_dir, kMetadataLogDirectory)),
      repair_(options_) {
  if (options_.transport == nullptr) return;
  peers_ = std::make_unique<QuorumPeers>(*options_.transport, *options_.executor,
                                         absl::Milliseconds(options_.timeouts.request_timeout_ms));
}

QuorumMember::~QuorumMember() = default;

std::optional<env::Endpoint> QuorumMember::EndpointOf(
    const std::vector<raft::VoterEndpoint>& endpoints) const {
  const raft::VoterEndpoint* found = FindListener(endpoints, names_.listener);
  if (found == nullptr) return std::nullopt;
  return env::Endpoint{found->host, found->port};
}

raft::KnownLeader QuorumMember::LeaderInLane() const {
  raft::KnownLeader leader{raft_->leader_id(), raft_->epoch(), {}};
  if (leader.id == options_.node_id) {
    leader.endpoints = options_.controller_endpoints;
  } else if (leader.id != kNoNode) {
    leader.endpoints = raft_->fetch_target().endpoints;
  }
  const raft::Voter* voter = raft_->voters().Find(leader.id);
  if (leader.endpoints.empty() && voter != nullptr) leader.endpoints = voter->endpoints;
  return leader;
}

std::optional<Offset> QuorumMember::CommittedInLane() const {
  if (!raft_->is_leader()) {
    if (!reported_high_watermark_ || reported_high_watermark_->leader != raft_->leader_id() ||
        reported_high_watermark_->epoch != raft_->epoch())
      return std::nullopt;
    return reported_high_watermark_->committed;
  }
  // A new leader does not know the high watermark until it has committed a record of its own epoch.
  if (raft_->high_watermark() <= raft_->epoch_start_offset()) return std::nullopt;
  return raft_->high_watermark();
}

void QuorumMember::RecordCommittedInLane(const raft::FetchResponse& response) {
  if (response.error == raft::RaftError::kNone && response.high_watermark != kNoOffset)
    reported_high_watermark_ =
        ReportedHighWatermark{response.leader.id, response.leader.epoch, response.high_watermark,
                              !response.diverging && !response.snapshot};
}

Status QuorumMember::MakeRaft() {
  raft::RaftConfig config;
  config.local = local();
  config.log = &store_;
  DOHLE_ASSIGN_OR_RETURN(config.persisted, store_.ReadElection());
  const raft::OffsetAndEpoch end = store_.End();
  // The node followed a newer epoch while the disk had no space for quorum-state. It cannot have voted in
  // that epoch, because a vote is always stored first.
  if (config.persisted.epoch < end.epoch) config.persisted = {end.epoch, kNoNode, std::nullopt};
  if (config.persisted.epoch == raft::kLastEpoch) {
    log::Error(
        kModule,
        "The metadata quorum has reached its last epoch, so this node cannot start an election. If the "
        "log ends in an earlier epoch (it ends in {}), stop all nodes, delete the file quorum-state from "
        "the metadata directory of each node ({} here), and start them again.",
        end.epoch.value(), store_.directory());
  }
  const ControlState& control = control_.Latest();
  // If the voters are only in the initial snapshot, the first leader must write them to the log.
  config.voters_in_log = control.kraft_version == 0 || end.offset > Offset(0);
  config.voters = EffectiveVoters();
  config.kraft_version = KraftVersion();
  config.local_endpoints = options_.controller_endpoints;
  config.auto_join = options_.auto_join && options_.is_controller;
  config.random_seed = options_.random != nullptr ? options_.random->Next() : 0;
  config.rules = g_rules;
  config.election_timeout_ms = options_.timeouts.election_timeout_ms;
  config.election_backoff_max_ms = options_.timeouts.election_backoff_max_ms;
  config.fetch_timeout_ms = options_.timeouts.fetch_timeout_ms;
  config.request_timeout_ms = options_.timeouts.request_timeout_ms;
  config.retry_backoff_ms = options_.timeouts.retry_backoff_ms;
  DOHLE_ASSIGN_OR_RETURN(raft::Raft raft, raft::Raft::Create(std::move(config)));
  raft_.emplace(std::move(raft));
  return OkStatus();
}

int16_t QuorumMember::KraftVersion() const {
  // A quorum without static voters is dynamic, even if this node has not fetched its KRaftVersion record.
  const bool dynamic = options_.static_voters.voters.empty();
  const int16_t level = control_.Latest().kraft_version;
  return dynamic ? std::max<int16_t>(1, level) : level;
}

raft::VoterSet QuorumMember::EffectiveVoters() const {
  raft::VoterSet voters = control_.Latest().voters;
  if (repair_.in_progress()) {
    std::erase_if(voters.voters,
                  [this](const raft::Voter& voter) { return voter.key.id == options_.node_id; });
  }
  return voters;
}

raft::VotersChanged QuorumMember::VotersSince(Offset offset) const {
  return {EffectiveVoters(), offset, KraftVersion()};
}

// ---- Effects

env::Task<Status> QuorumMember::Start() { return Perform(Step(raft::Started{})); }

void QuorumMember::Append(raft::Effects more, raft::Effects* effects) {
  effects->insert(effects->end(), std::make_move_iterator(more.begin()), std::make_move_iterator(more.end()));
}

env::Task<Status> QuorumMember::Perform(raft::Effects effects, Fetched* fetched) {
  Status status;
  bool stored = true;
  for (size_t i = 0; i < effects.size() && status.ok() && !failed_; ++i) {
    const raft::Effect effect = std::move(effects[i]);
    const auto* vote = std::get_if<raft::SendVote>(&effect);
    if (const auto* persist = std::get_if<raft::PersistElection>(&effect)) {
      // A state that is superseded by the next effect need not be stored, because nothing happens in between.
      if (i + 1 < effects.size() && std::holds_alternative<raft::PersistElection>(effects[i + 1])) continue;
      unstored_ = persist->state;
      stored = co_await StoreElection();
    } else if (const auto* cut = std::get_if<raft::TruncateTo>(&effect)) {
      status = co_await Truncate(cut->offset, fetched, &effects);
    } else if (vote != nullptr && !vote->request.pre_vote && unstored_) {
      // A candidate has voted for itself, and it must store that vote before it asks for others.
      if (stored) stored = co_await StoreElection();
      if (stored) {
        SpawnRequest(*vote);
      } else {
        Append(Step(raft::RequestFailed{vote->to.id}), &effects);
      }
    } else {
      status = PerformAtOnce(effect, fetched, &effects);
    }
  }
  if (!status.ok()) Fail(status);
  AfterSteps();
  if (failed_) co_return MakeStatus(StatusCode::kUnavailable, "the metadata log failed");
  co_return OkStatus();
}

env::Task<bool> QuorumMember::StoreElection() {
  if (!unstored_) co_return true;
  const int16_t kraft_version = control_.Latest().kraft_version;
  absl::AnyInvocable<Status()> write = [this, kraft_version] {
    return store_.WriteElection(*unstored_, kraft_version);
  };
  const Status written = co_await env::RunBlocking<Status>(*options_.blocking_pool, std::move(write));
  if (written.ok()) {
    unstored_.reset();
    co_return true;
  }
  if (IsTransientDiskError(written)) {
    LogDiskFull(written);  // The node can follow a leader without storing the state.
  } else {
    Fail(written);
  }
  co_return false;
}

void QuorumMember::LogDiskFull(const Status& status) {
  if (NowMs() - disk_full_logged_ms_ < kDiskFullLogIntervalMs) return;
  disk_full_logged_ms_ = NowMs();
  log::Error(kModule, "The metadata log accepts no records until its disk is writable again: {}",
             Message(status));
}

Status QuorumMember::PerformAtOnce(const raft::Effect& effect, Fetched* fetched, raft::Effects* more) {
  if (const auto* leader = std::get_if<raft::BecomeLeader>(&effect)) {
    leading_ = true;
    return store_.log().AssignEpochStart(leader->epoch, store_.end_offset());
  }
  if (const auto* changed = std::get_if<raft::LeaderChanged>(&effect)) {
    log::Info(kModule, "The leader of the metadata quorum is node {} in epoch {}.", changed->leader.value(),
              changed->epoch.value());
    raft::KnownLeader known = LeaderInLane();
    // The state machine may already have moved on to a later leader or epoch.
    if (known.id != changed->leader || known.epoch != changed->epoch)
      known = {changed->leader, changed->epoch, {}};
    handler_.OnLeaderChange(std::move(known), std::exchange(leading_, false));
    WakeFetchers();
  } else if (const auto* change = std::get_if<raft::AppendLeaderChange>(&effect)) {
    return BeginToLead(*change, more);
  } else if (const auto* voters = std::get_if<raft::AppendVoters>(&effect)) {
    const Status appended = AppendVotersBatch(*voters, more);
    if (!IsTransientDiskError(appended)) return appended;
    LogDiskFull(appended);  // The voter change will time out.
  } else if (std::holds_alternative<raft::AdvanceHighWatermark>(effect)) {
    handler_.OnHighWatermark();
    WakeFetchers();
  } else if (const auto* vote = std::get_if<raft::SendVote>(&effect)) {
    SpawnRequest(*vote);
  } else if (const auto* begin = std::get_if<raft::SendBeginQuorumEpoch>(&effect)) {
    SpawnRequest(*begin);
  } else if (const auto* end = std::get_if<raft::SendEndQuorumEpoch>(&effect)) {
    SpawnRequest(*end);
  } else if (std::holds_alternative<raft::AcceptRecords>(effect)) {
    if (fetched != nullptr) return AppendFetched(fetched, more);
  } else if (const auto* snapshot = std::get_if<raft::FetchSnapshot>(&effect)) {
    if (fetched != nullptr) fetched->snapshot = snapshot->id;
  } else if (const auto* done = std::get_if<raft::VoterChangeDone>(&effect)) {
    if (voter_change_ != nullptr) std::exchange(voter_change_, nullptr)->Set(done->error);
  }
  return OkStatus();
}

void QuorumMember::AfterSteps() {
  if (raft_->deadline_ms() < timer_due_ms_) timer_bell_.Ring();
  raft::Raft::FetchTarget target = raft_->fetch_target();
  if (target != fetch_target_) {
    fetch_target_ = std::move(target);
    if (fetch_in_progress_ != nullptr) fetch_in_progress_->Set(false);
    fetch_bell_.Ring();
  }
  handler_.OnStepped();
}

void QuorumMember::Fail(const Status& status) {
  if (std::exchange(failed_, true)) return;
  handler_.OnFailure(status);
  WakeFetchers();
  fetch_bell_.Ring();
  timer_bell_.Ring();
}

ControlState QuorumMember::WithStaticVoters(ControlState state) const {
  if (state.kraft_version == 0) state.voters = options_.static_voters;
  return state;
}

// ---- Waiting fetches

QuorumMember::Wake QuorumMember::AwaitInLane(const AwaitedPosition& awaited) {
  auto wake = std::make_shared<env::OneShot<bool>>();
  std::erase_if(polls_, [](const Poll& poll) { return poll.wake->settled(); });
  polls_.push_back({awaited, wake});
  return wake;
}

void QuorumMember::WakeFetchers() {
  if (polls_.empty()) return;
  const bool answerable = raft_->is_leader() && !failed_ && !stopping_;
  std::erase_if(polls_, [&](const Poll& poll) {
    if (answerable && store_.end_offset() <= poll.awaited.log_end &&
        !MustReportHighWatermark(raft_->high_watermark(), poll.awaited.high_watermark)) {
      return false;
    }
    poll.wake->Set(true);
    return true;
  });
}

QuorumMember::VoterChange QuorumMember::AwaitVoterChangeInLane() {
  voter_change_ = std::make_shared<env::OneShot<raft::RaftError>>();
  return voter_change_;
}

// ---- Timers

void QuorumMember::StartTimers() { env::Spawn(*options_.executor, TimerLoop(tasks_.Take())); }

env::Task<void> QuorumMember::TimerLoop(Hold) {
  for (;;) {
    int64_t wait_ms = 0;
    {
      const env::LaneGuard in_lane = co_await lane_.Enter();
      if (stopping_ || failed_) co_return;
      if (raft_->deadline_ms() <= NowMs()) {
        timer_due_ms_ = INT64_MAX;
        (void)co_await Perform(Step(raft::TimerExpired{}));
      }
      (void)co_await StoreElection();
      timer_due_ms_ = raft_->deadline_ms();
      // The wait is at least 1 ms, so that an expired deadline cannot starve the other tasks on this thread.
      wait_ms = timer_due_ms_ == INT64_MAX ? kLongestTimerMs
                                           : std::clamp<int64_t>(timer_due_ms_ - NowMs(), 1, kLongestTimerMs);
    }
    co_await timer_bell_.WaitFor(absl::Milliseconds(wait_ms));
  }
}

// ---- Requests

template <typename Send>
void QuorumMember::SpawnRequest(const Send& send) {
  const raft::Voter* voter = raft_->voters().Find(send.to.id);
  if (voter == nullptr || peers_ == nullptr) return;
  std::optional<env::Endpoint> endpoint = EndpointOf(voter->endpoints);
  if (!endpoint) return;
  if constexpr (std::is_same_v<Send, raft::SendEndQuorumEpoch>) ++end_epochs_in_flight_;
  env::Spawn(*options_.executor, SendRequest(send, *std::move(endpoint), tasks_.Take()));
}

env::Task<void> QuorumMember::SendRequest(raft::SendVote send, env::Endpoint to, Hold) {
  kafka::VoteRequest request = ToWire(send.request, names_);
  kafka::VersionRange versions = kafka::VoteRequest::kVersions;
  if (send.request.pre_vote) versions.min = kFirstVersionWithPreVote;
  const auto answer = co_await peers_->Call<kafka::VoteResponse>(std::move(to), Traffic::kElection,
                                                                 std::move(request), versions);
  std::optional<raft::VoteResponse> response;
  if (answer.ok()) response = FromWire(answer->message, names_);
  if (send.request.pre_vote && absl::IsUnimplemented(answer.status()))
    response = raft::VoteResponse{raft::RaftError::kUnsupportedVersion, {}, false};
  std::optional<raft::Input> input;
  if (response) input = raft::VoteResponseReceived{send.to, send.request, *std::move(response)};
  co_await OnResponse(send.to.id, std::move(input), answer.status());
}

env::Task<void> QuorumMember::SendRequest(raft::SendBeginQuorumEpoch send, env::Endpoint to, Hold) {
  kafka::BeginQuorumEpochRequest request = ToWire(send.request, names_);
  const auto answer = co_await peers_->Call<kafka::BeginQuorumEpochResponse>(
      std::move(to), Traffic::kElection, std::move(request));
  std::optional<raft::QuorumEpochResponse> response;
  if (answer.ok()) response = EpochFromWire(answer->message, names_);
  std::optional<raft::Input> input;
  if (response) input = raft::BeginQuorumEpochResponseReceived{send.to, *std::move(response)};
  co_await OnResponse(send.to.id, std::move(input), answer.status());
}

env::Task<void> QuorumMember::SendRequest(raft::SendEndQuorumEpoch send, env::Endpoint to, Hold) {
  kafka::EndQuorumEpochRequest request = ToWire(send.request, names_);
  const auto answer = co_await peers_->Call<kafka::EndQuorumEpochResponse>(std::move(to), Traffic::kElection,
                                                                           std::move(request));
  std::optional<raft::QuorumEpochResponse> response;
  if (answer.ok()) response = EpochFromWire(answer->message, names_);
  std::optional<raft::Input> input;
  if (response) input = raft::EndQuorumEpochResponseReceived{send.to, *std::move(response)};
  co_await OnResponse(send.to.id, std::move(input), answer.status());
  const env::LaneGuard in_lane = co_await lane_.Enter();
  if (--end_epochs_in_flight_ == 0 && end_epochs_done_ != nullptr) end_epochs_done_->Set(true);
}

env::Task<void> QuorumMember::OnResponse(NodeId from, std::optional<raft::Input> input, Status status) {
  const env::LaneGuard in_lane = co_await lane_.Enter();
  if (stopping_ || failed_) co_return;
  raft::Effects effects = Step(input ? *std::move(input) : raft::Input(raft::RequestFailed{from}));
  // kUnavailable means that nothing listens at the peer's address.
  if (absl::IsUnavailable(status)) Append(Step(raft::PeerDied{from}), &effects);
  (void)co_await Perform(std::move(effects));
}

// ---- Stopping

env::Task<void> QuorumMember::Stop() {
  Wake handed_over;
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    if (raft_->is_leader() && raft_->voters().voters.size() > 1 && !failed_) {
      (void)co_await Perform(Step(raft::Resign{}));
      if (end_epochs_in_flight_ > 0) handed_over = end_epochs_done_ = std::make_shared<env::OneShot<bool>>();
    }
  }
  if (handed_over != nullptr) (void)co_await handed_over->WaitFor(kHandOverTimeout);
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    stopping_ = true;
    WakeFetchers();
    if (fetch_in_progress_ != nullptr) fetch_in_progress_->Set(false);
    if (voter_change_ != nullptr)
      std::exchange(voter_change_, nullptr)->Set(raft::RaftError::kBrokerNotAvailable);
  }
  timer_bell_.Ring();
  fetch_bell_.Ring();
  if (peers_ != nullptr) env::Spawn(*options_.executor, CloseConnections(tasks_.Take()));
}

env::Task<void> QuorumMember::CloseConnections(Hold) {
  peers_->Close();
  co_return;
}

}  // namespace dohle::metadata
