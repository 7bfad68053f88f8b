#include "broker/metadata/quorum/quorum_member.h"

#include <algorithm>
#include <utility>

#include "broker/metadata/quorum/election_requests.h"
#include "broker/raft/epoch_limit.h"
#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/base/rule.h"
#include "lib/env/blocking_pool.h"

namespace dohle::metadata {
namespace {

constexpr int64_t kLongestTimerMs = 3'600'000;
constexpr int64_t kDiskFullLogIntervalMs = 10'000;
constexpr absl::Duration kHandOverTimeout = absl::Milliseconds(400);

env::Task<void> CloseConnections(QuorumPeers* peers, env::RunningTasks::Hold) {
  peers->Close();
  co_return;
}

bool WritesToLog(const raft::Effect& effect, const FetchedRecords* fetched) {
  if (std::holds_alternative<raft::AcceptRecords>(effect)) return !fetched->records.empty();
  return std::holds_alternative<raft::BecomeLeader>(effect) ||
         std::holds_alternative<raft::AppendLeaderChange>(effect) ||
         std::holds_alternative<raft::AppendVoters>(effect);
}

}  // namespace

QuorumMember::QuorumMember(const MetadataLogOptions& options, QuorumLog& log, QuorumHandler& handler)
    : options_(options),
      log_(log),
      handler_(handler),
      names_{options.cluster_id,
             options.controller_endpoints.empty() ? "" : options.controller_endpoints.front().name} {
  if (options_.transport == nullptr) return;
  peers_ = std::make_unique<QuorumPeers>(*options_.transport, *options_.executor,
                                         absl::Milliseconds(options_.timeouts.request_timeout_ms));
}

Status QuorumMember::CreateRaft() {
  DOHLE_CHECK(!raft_.has_value());
  raft::RaftConfig config;
  DOHLE_ASSIGN_OR_RETURN(config.persisted, log_.ReadElection());
  const raft::OffsetAndEpoch end = log_.store().End();
  // The node followed a newer epoch while the disk had no space for quorum-state. It cannot have voted in
  // that epoch, because a vote is always stored first.
  if (config.persisted.epoch < end.epoch) config.persisted = {end.epoch, kNoNode, std::nullopt};
  if (config.persisted.epoch == raft::kLastEpoch) {
    log::Error(
        kLogModule,
        "The metadata quorum has reached its last epoch, so this node cannot start an election. If the "
        "log ends in an earlier epoch (it ends in {}), stop all nodes, delete the files {}/quorum-state "
        "and {} on each node, and start them again.",
        end.epoch.value(), log_.store().directory(), log_.progress_path());
  }
  config.local = local();
  config.log = &log_.store();
  // If the voters are only in the initial snapshot, the first leader must write them to the log.
  config.voters_in_log = log_.control().Latest().kraft_version == 0 || end.offset > Offset(0);
  config.voters = log_.LatestVoters().voters;
  config.kraft_version = log_.KraftVersion();
  config.local_endpoints = options_.controller_endpoints;
  config.auto_join = options_.auto_join && options_.is_controller;
  config.random_seed = options_.random != nullptr ? options_.random->Next() : 0;
  config.timeouts = options_.timeouts;
  raft_.emplace(std::move(config));
  return OkStatus();
}

raft::KnownLeader QuorumMember::Leader() const {
  raft::KnownLeader leader{raft_->leader_id(), raft_->epoch(), raft_->fetch_target().endpoints};
  if (leader.id == options_.node_id) leader.endpoints = options_.controller_endpoints;
  const raft::Voter* voter = raft_->voters().Find(leader.id);
  if (leader.endpoints.empty() && voter != nullptr) leader.endpoints = voter->endpoints;
  return leader;
}

std::optional<Offset> QuorumMember::LeaderHighWatermark() const {
  if (raft_->is_leader()) {
    // A new leader does not know the high watermark until it has committed a record of its own epoch.
    if (raft_->high_watermark() <= raft_->epoch_start_offset()) return std::nullopt;
    return raft_->high_watermark();
  }
  const bool current = last_response_ && last_response_->leader.id == raft_->leader_id() &&
                       last_response_->leader.epoch == raft_->epoch();
  return current ? std::optional(last_response_->high_watermark) : std::nullopt;
}

// ---- Effects

void QuorumMember::Enqueue(const raft::Input& input, raft::Effects* queue) {
  for (raft::Effect& effect : raft_->Step(input, NowMs())) queue->push_back(std::move(effect));
}

env::Task<Status> QuorumMember::Perform(raft::Effects effects, FetchedRecords* fetched) {
  Status status;
  bool stored = true;
  // Performing an effect can add further effects to the end of the list.
  for (size_t i = 0; i < effects.size() && status.ok() && !failed(); ++i) {
    const raft::Effect effect = std::move(effects[i]);
    const auto* vote = std::get_if<raft::SendVote>(&effect);
    if (const auto* persist = std::get_if<raft::PersistElection>(&effect)) {
      DOHLE_CHECK(!unstored_ || unstored_->epoch <= persist->state.epoch);
      // A state that is superseded by the next effect need not be stored, because nothing happens in between.
      if (i + 1 < effects.size() && std::holds_alternative<raft::PersistElection>(effects[i + 1])) continue;
      unstored_ = persist->state;
      stored = co_await StoreElection();
    } else if (const auto* truncate = std::get_if<raft::TruncateTo>(&effect)) {
      status = co_await Truncate(truncate->offset, fetched, &effects);
    } else if (vote != nullptr && !vote->request.pre_vote && unstored_) {
      // A candidate has voted for itself, and it must store that vote before it asks for others.
      if (stored) stored = co_await StoreElection();
      if (stored) {
        SpawnRequest(*vote);
      } else {
        Enqueue(raft::RequestFailed{vote->to.id}, &effects);
      }
    } else if (WritesToLog(effect, fetched)) {
      const auto write = [&] { return PerformWithoutWaiting(effect, fetched, &effects); };
      status = co_await log_.RunWrite(write);
    } else {
      status = PerformWithoutWaiting(effect, fetched, &effects);
    }
  }
  if (!status.ok()) Fail(status);
  DOHLE_CHECK(failed() || leading_ == raft_->is_leader());  // The handler has learned of every change.

  if (raft_->deadline_ms() < timer_due_ms_) timer_event_.Notify();
  if (raft::FetchTarget target = raft_->fetch_target(); target != fetch_target_) {
    fetch_target_ = std::move(target);
    if (fetch_in_progress_ != nullptr) fetch_in_progress_->Set(false);
    fetch_event_.Notify();
    // The election may have been reported with the leader's old address from the voter set.
    if (fetch_target_.kind == raft::FetchTarget::Kind::kLeader && !failed())
      handler_.OnLeaderChange(Leader(), /*led=*/false);
  }
  handler_.OnStepped();
  co_return failed() ? UnavailableError("the metadata log failed") : OkStatus();
}

Status QuorumMember::PerformWithoutWaiting(const raft::Effect& effect, FetchedRecords* fetched,
                                           raft::Effects* queue) {
  if (const auto* leader = std::get_if<raft::BecomeLeader>(&effect)) {
    DOHLE_CHECK(!leading_);
    leading_ = true;
    return log_.store().log().AssignEpochStart(leader->epoch, log_.store().end_offset());
  } else if (const auto* changed = std::get_if<raft::LeaderChanged>(&effect)) {
    OnLeaderChanged(*changed);
  } else if (const auto* change = std::get_if<raft::AppendLeaderChange>(&effect)) {
    return BeginToLead(*change, queue);
  } else if (const auto* voters = std::get_if<raft::AppendVoters>(&effect)) {
    return AppendVoters(*voters, queue);
  } else if (std::holds_alternative<raft::AdvanceHighWatermark>(effect)) {
    log_.MarkCommitted(raft_->high_watermark());
    handler_.OnHighWatermark();
    WakeFetches();
  } else if (const auto* vote = std::get_if<raft::SendVote>(&effect)) {
    SpawnRequest(*vote);
  } else if (const auto* begin = std::get_if<raft::SendBeginQuorumEpoch>(&effect)) {
    SpawnRequest(*begin);
  } else if (const auto* end = std::get_if<raft::SendEndQuorumEpoch>(&effect)) {
    SpawnRequest(*end);
  } else if (std::holds_alternative<raft::AcceptRecords>(effect)) {
    return AppendFetched(fetched, queue);
  } else if (const auto* snapshot = std::get_if<raft::FetchSnapshot>(&effect)) {
    DOHLE_CHECK(fetched != nullptr);
    fetched->snapshot = snapshot->id;
  } else if (voter_change_ != nullptr) {
    std::exchange(voter_change_, nullptr)->Set(std::get<raft::VoterChangeDone>(effect).error);
  }
  return OkStatus();
}

env::Task<bool> QuorumMember::StoreElection() {
  if (!unstored_) co_return true;
  DOHLE_CHECK(unstored_->epoch <= raft_->epoch());
  absl::AnyInvocable<Status()> write = [this] { return log_.WriteElection(*unstored_); };
  const Status written = co_await env::RunBlocking<Status>(*options_.blocking_pool, std::move(write));
  if (written.ok()) {
    unstored_.reset();
  } else {
    HandleDiskError(written);  // With a full disk, the node can still follow a leader.
  }
  co_return written.ok();
}

void QuorumMember::OnLeaderChanged(const raft::LeaderChanged& changed) {
  log::Info(kLogModule, "The leader of the metadata quorum is node {} in epoch {}.", changed.leader.value(),
            changed.epoch.value());
  raft::KnownLeader known = Leader();
  // The state machine may already have moved on to a later leader or epoch.
  if (known.id != changed.leader || known.epoch != changed.epoch) known = {changed.leader, changed.epoch, {}};
  handler_.OnLeaderChange(std::move(known), std::exchange(leading_, false));
  WakeFetches();
}

// ---- Leading

Status QuorumMember::BeginToLead(const raft::AppendLeaderChange& change, raft::Effects* queue) {
  DOHLE_CHECK(leading_ && change.epoch == raft_->epoch());
  const Offset offset = log_.store().end_offset();
  Status status = unstored_ ? MakeStatus(StatusCode::kResourceExhausted,
                                         "there is no disk space for the quorum-state file")
                            : log_.AppendLeaderChange(change, raft_->voters());
  if (status.ok()) {
    OnAppendedAsLeader(offset, /*idle=*/false, queue);
    if (change.with_voters) Enqueue(log_.LatestVoters(), queue);
    status = handler_.OnBecomeLeader(queue);
  }
  if (status.ok()) {
    log::Info(kLogModule, "This node has become the leader of the metadata quorum in epoch {} at offset {}.",
              change.epoch.value(), offset.value());
  }
  if (!IsTransientDiskError(status)) return status;
  // Another voter may have disk space. Otherwise, this node is elected again and retries.
  LogDiskFull(status);
  Enqueue(raft::StepDown{}, queue);
  Enqueue(log_.LatestVoters(), queue);
  return OkStatus();
}

Status QuorumMember::AppendVoters(const raft::AppendVoters& change, raft::Effects* queue) {
  DOHLE_CHECK(raft_->is_leader());
  const Offset offset = log_.store().end_offset();
  if (const Status appended = log_.AppendVoters(change, raft_->epoch()); !appended.ok()) {
    HandleDiskError(appended);  // With a full disk, the voter change will time out.
    return OkStatus();
  }
  OnAppendedAsLeader(offset, /*idle=*/false, queue);
  Enqueue(log_.LatestVoters(), queue);
  handler_.OnControlAppended();
  return OkStatus();
}

StatusOr<uint64_t> QuorumMember::AppendRecords(const EncodedRecords& records, int64_t wall_time_ms, bool idle,
                                               raft::Effects* effects) {
  DOHLE_CHECK(leading_);
  const Offset offset = log_.store().end_offset();
  StatusOr<uint64_t> bytes = log_.AppendRecords(records, raft_->epoch(), wall_time_ms);
  if (bytes.ok()) OnAppendedAsLeader(offset, idle, effects);
  return bytes;
}

void QuorumMember::OnAppendedAsLeader(Offset offset, bool idle, raft::Effects* queue) {
  waiting_fetches_.RecordAppend(offset, idle);
  Enqueue(raft::Appended{}, queue);
  WakeFetches();
}

void QuorumMember::WakeFetches() {
  if (!raft_->is_leader() || ended()) return waiting_fetches_.WakeAll();
  waiting_fetches_.WakeReady(log_.store().end_offset(), raft_->high_watermark());
}

QuorumMember::VoterChangeResult QuorumMember::AwaitVoterChange() {
  if (DOHLE_RULE(one_change_at_a_time)) DOHLE_CHECK(voter_change_ == nullptr);
  voter_change_ = std::make_shared<env::OneShot<raft::RaftError>>();
  return voter_change_;
}

// ---- Following

env::Task<Status> QuorumMember::OnFetchResponse(NodeId from, raft::FetchResponse response,
                                                FetchedRecords* fetched) {
  if (response.error == raft::RaftError::kNone && response.leader.epoch == raft_->epoch()) {
    if (const Status kept = log_.CheckKeepsCommitted(response); !kept.ok()) {
      Fail(kept);
      return Perform({});
    }
  }
  if (response.error == raft::RaftError::kNone && response.high_watermark != kNoOffset)
    last_response_ = response;
  return Perform(raft_->Step(raft::FetchResponseReceived{from, std::move(response)}, NowMs()), fetched);
}

Status QuorumMember::AppendFetched(FetchedRecords* fetched, raft::Effects* queue) {
  DOHLE_CHECK(fetched != nullptr && !leading_);
  if (fetched->records.empty()) return OkStatus();
  const Offset offset = log_.store().end_offset();
  const StatusOr<std::vector<raft::VotersChanged>> changes =
      log_.AppendFetched(fetched->records, raft_->epoch());
  if (changes.ok()) {
    for (const raft::VotersChanged& change : *changes) Enqueue(change, queue);
    Enqueue(raft::Appended{}, queue);
    return OkStatus();
  }
  fetched->append_failed = true;
  // Neither invalid data from the leader nor a full disk means that the local disk has failed.
  if (env::IsDeviceFailure(changes.status())) return changes.status();
  if (IsTransientDiskError(changes.status())) {
    LogDiskFull(changes.status());
  } else {
    log::Warning(kLogModule, "Cannot append the metadata records that the leader sent for offset {}: {}",
                 offset.value(), Message(changes.status()));
  }
  return OkStatus();
}

env::Task<Status> QuorumMember::Truncate(Offset offset, FetchedRecords* fetched, raft::Effects* queue) {
  DOHLE_CHECK(fetched != nullptr && !leading_ && offset >= raft_->high_watermark());
  const Offset voters_offset = log_.control().latest_offset();
  const Status truncated = co_await log_.TruncateTo(offset);
  if (!truncated.ok() && !IsTransientDiskError(truncated)) co_return truncated;
  // The disk can fail before or after the records are removed, so the state machine is updated in either
  // case. If the records remain, the next fetch response requests the same truncation again.
  fetched->append_failed = !truncated.ok();
  if (!truncated.ok()) LogDiskFull(truncated);
  Enqueue(raft::Truncated{}, queue);
  if (log_.control().latest_offset() != voters_offset) Enqueue(log_.LatestVoters(), queue);
  co_return OkStatus();
}

env::Task<Status> QuorumMember::OnSnapshotInstalled(LogReplay replay) {
  DOHLE_CHECK(!leading_);
  DOHLE_CHECK(replay.provenance().end_offset() == log_.store().end_offset());
  log_.ResetControl(replay.control());
  handler_.OnSnapshotFetched(std::move(replay));
  raft::Effects effects = raft_->Step(raft::Truncated{}, NowMs());
  Enqueue(log_.LatestVoters(), &effects);
  return Perform(std::move(effects));
}

bool QuorumMember::IsCaughtUp() const {
  // Once the leader has accepted a fetch position, it no longer counts what this node acknowledged earlier.
  const bool accepted = last_response_ && !last_response_->diverging && !last_response_->snapshot;
  const std::optional<Offset> committed = LeaderHighWatermark();
  return accepted && committed && raft_->high_watermark() >= *committed;
}

env::Task<void> QuorumMember::EndAbstention() {
  absl::AnyInvocable<Status()> finish = [this] { return log_.repair().Finish(); };
  const Status finished = co_await env::RunBlocking<Status>(*options_.blocking_pool, std::move(finish));
  if (!finished.ok()) co_return HandleDiskError(finished);
  const raft::Input voters = log_.LatestVoters();
  (void)co_await Step(voters);
}

// ---- Timers and requests

env::Task<void> QuorumMember::TimerLoop(Hold) {
  for (;;) {
    int64_t wait_ms = 0;
    {
      const env::LaneGuard in_lane = co_await lane_.Enter();
      if (ended()) co_return;
      if (raft_->deadline_ms() <= NowMs()) {
        timer_due_ms_ = INT64_MAX;
        (void)co_await Step(raft::TimerExpired{});
      }
      (void)co_await StoreElection();
      timer_due_ms_ = raft_->deadline_ms();
      // The wait is at least 1 ms, so that an expired deadline cannot starve the other tasks on this thread.
      wait_ms = timer_due_ms_ == INT64_MAX ? kLongestTimerMs
                                           : std::clamp<int64_t>(timer_due_ms_ - NowMs(), 1, kLongestTimerMs);
    }
    co_await timer_event_.WaitFor(absl::Milliseconds(wait_ms));
  }
}

template <typename Send>
void QuorumMember::SpawnRequest(const Send& send) {
  DOHLE_CHECK(send.to.id != options_.node_id);
  const raft::Voter* voter = raft_->voters().Find(send.to.id);
  if (voter == nullptr || peers_ == nullptr) return;
  std::optional<env::Endpoint> address = names_.AddressOf(voter->endpoints);
  if (!address) return;
  if constexpr (std::is_same_v<Send, raft::SendEndQuorumEpoch>) ++resignations_in_flight_;
  env::Spawn(*options_.executor, SendRequest(send, *std::move(address), tasks_.Take()));
}

template <typename Send>
env::Task<void> QuorumMember::SendRequest(Send send, env::Endpoint to, Hold) {
  const ElectionOutcome outcome = co_await SendElectionRequest(*peers_, names_, std::move(to), send);
  env::LaneGuard in_lane = co_await lane_.Enter();
  if (!ended()) {
    raft::Effects effects = raft_->Step(outcome.input, NowMs());
    if (outcome.peer_died) Enqueue(raft::PeerDied{send.to.id}, &effects);
    (void)co_await Perform(std::move(effects));
  }
  in_lane.Leave();
  if constexpr (std::is_same_v<Send, raft::SendEndQuorumEpoch>) {
    const env::LaneGuard in_lane_again = co_await lane_.Enter();
    DOHLE_CHECK(resignations_in_flight_ > 0);
    if (--resignations_in_flight_ == 0 && resignations_sent_ != nullptr) resignations_sent_->Set(true);
  }
}

// ---- Failing and stopping

void QuorumMember::LogDiskFull(const Status& status) {
  DOHLE_CHECK(IsTransientDiskError(status));
  if (NowMs() - disk_full_logged_ms_ < kDiskFullLogIntervalMs) return;
  disk_full_logged_ms_ = NowMs();
  log::Error(kLogModule, "The metadata log accepts no records until its disk is writable again: {}",
             Message(status));
}

void QuorumMember::HandleDiskError(const Status& status) {
  return IsTransientDiskError(status) ? LogDiskFull(status) : Fail(status);
}

void QuorumMember::Fail(const Status& status) {
  DOHLE_CHECK(!status.ok());
  if (failed()) return;
  failure_ = status;
  handler_.OnFailure(status);
  WakeFetches();
  fetch_event_.Notify();
  timer_event_.Notify();
}

env::Task<void> QuorumMember::Stop() {
  Signal handed_over;
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    if (raft_->is_leader() && raft_->voters().voters.size() > 1 && !failed()) {
      (void)co_await Step(raft::Resign{});
      if (resignations_in_flight_ > 0)
        handed_over = resignations_sent_ = std::make_shared<env::OneShot<bool>>();
    }
  }
  if (handed_over != nullptr) (void)co_await handed_over->WaitFor(kHandOverTimeout);
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    DOHLE_CHECK(!stopping_);
    stopping_ = true;
    WakeFetches();
    if (fetch_in_progress_ != nullptr) fetch_in_progress_->Set(false);
    if (voter_change_ != nullptr)
      std::exchange(voter_change_, nullptr)->Set(raft::RaftError::kBrokerNotAvailable);
  }
  timer_event_.Notify();
  fetch_event_.Notify();
  if (peers_ != nullptr) env::Spawn(*options_.executor, CloseConnections(peers_.get(), tasks_.Take()));
}

}  // namespace dohle::metadata
