#include "broker/raft/testing/sim_node.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <memory>

namespace dohle::raft {
namespace {

constexpr int64_t kRequestTimeoutMs = 500;
constexpr size_t kMaxRecordsOfFetch = 20;

// Static voters have no directory ids.
int16_t KraftVersionOf(const VoterSet& voters) {
  return !voters.voters.empty() && voters.voters.front().key.directory_id.is_zero() ? 0 : 1;
}

}  // namespace

Voter SimVoter(NodeId id, uint64_t disk) {
  return {{id, DirectoryId(7 + disk, static_cast<uint64_t>(id.value()))},
          {{"CONTROLLER", fmt::format("node{}", id.value()), 9093}}};
}

std::string_view RoleName(Role role) {
  static constexpr std::array kNames = {"unattached", "prospective", "candidate",
                                        "leader",     "resigned",    "follower"};
  return kNames[static_cast<size_t>(role)];
}

void SimNode::Trace(const std::string& line) {
  if (options_.traced) counts_.trace += fmt::format("{:8} node {} {}\n", now_ms(), id_.value(), line);
}

void SimNode::After(int64_t delay_ms, std::function<void()> run) {
  network_.After(delay_ms, [this, incarnation = incarnation_, run = std::move(run)] {
    if (incarnation != incarnation_ || !is_up()) return;
    run();
    Settle();
  });
}

void SimNode::Settle() {
  if (!is_up()) return;
  checks_.OnEpoch(id_, raft_->epoch());
  if (options_.traced) {
    std::string state = fmt::format("is {} of {} in epoch {}, voters", RoleName(raft_->role()),
                                    raft_->leader_id().value(), raft_->epoch().value());
    for (const Voter& voter : raft_->voters().voters) state += fmt::format(" {}", voter.id().value());
    if (state != traced_state_) Trace(fmt::format("{}, log end {}", state, log_.End().offset.value()));
    traced_state_ = std::move(state);
  }
  const int64_t deadline_ms = raft_->deadline_ms();
  if (deadline_ms < timer_ms_) {
    timer_ms_ = deadline_ms;
    After(std::max<int64_t>(deadline_ms - now_ms(), 0), [this, deadline_ms] {
      if (timer_ms_ != deadline_ms) return;
      timer_ms_ = INT64_MAX;
      if (raft_->deadline_ms() <= now_ms()) Step(TimerExpired{});
    });
  }
  Fetch();
}

// ---- Actions of the test

void SimNode::Start() {
  if (is_up()) return;
  const OffsetAndEpoch end = log_.End();
  RaftConfig config;
  config.local = self().key;
  config.voters = log_.VotersBefore(end.offset).first;
  config.kraft_version = KraftVersionOf(config.voters);
  config.auto_join = options_.auto_join;
  config.voters_in_log = end.offset > Offset(0);
  config.persisted = election_.epoch < end.epoch ? ElectionState{end.epoch, kNoNode, {}} : election_;
  config.local_endpoints = self().endpoints;
  config.log = &log_;
  config.random_seed = network_.NextSeed();
  ++incarnation_;
  raft_.emplace(std::move(config));
  timer_ms_ = INT64_MAX;
  fetching_ = flushing_ = false;
  applied_ = kNoOffset;
  Trace(fmt::format("starts: epoch {}, log end {}", election_.epoch.value(), end.offset.value()));
  Step(Started{});
  Step(Flushed{end.offset});
  Settle();
}

void SimNode::Kill() {
  if (!is_up()) return;
  raft_.reset();
  ++incarnation_;
  // The operating system may have written back some of the unflushed records.
  const Offset kept(network_.Random(log_.flushed().value(), log_.End().offset.value()));
  Trace(fmt::format("is killed: keeps {} of {} records", kept.value(), log_.End().offset.value()));
  log_.TruncateTo(kept);
  log_.Flush(kept);
  if (!options_.reports_peer_death) return;
  for (const auto& [id, peer] : peers_) {
    if (!peer->is_up() || network_.IsCut(id_, id)) continue;
    peer->After(network_.DelayMs(), [this, survivor = peer] {
      if (!is_up()) survivor->Step(PeerDied{id_});
    });
  }
}

void SimNode::Stop() {
  if (!is_up()) return;
  Trace("stops");
  Step(Resign{});
  Settle();
  After(network_.Random(1, 500), [this] { Kill(); });
}

void SimNode::ReplaceDisk(VoterSet voters) {
  Kill();
  ++disk_;
  log_ = SimLog(std::move(voters));
  election_ = {};
  checks_.Forget(id_);
  Trace("gets an empty disk");
}

void SimNode::ReportPeerDeath(NodeId peer) {
  if (!is_up()) return;
  Step(PeerDied{peer});
  Settle();
}

void SimNode::Write() {
  if (!is_up() || !raft_->is_leader()) return;
  AppendAsLeader(std::nullopt);
  Settle();
}

RaftError SimNode::ChangeVoters(const VoterChange& change) {
  const RaftError error = Respond(raft_->ChangeVoters(change, now_ms()));
  Settle();
  return error;
}

void SimNode::TakeSnapshot() {
  if (is_up() && raft_->high_watermark() > log_.StartOffset()) log_.TakeSnapshot(raft_->high_watermark());
}

// ---- Effects

void SimNode::Perform(Effects effects) {
  for (Effect& effect : effects) effects_.push_back(std::move(effect));
  if (std::exchange(performing_, true)) return;
  sync_ms_ = 0;
  while (!effects_.empty()) {
    const Effect effect = std::move(effects_.front());
    effects_.pop_front();
    PerformOne(effect);
  }
  performing_ = false;
}

void SimNode::PerformOne(const Effect& effect) {
  if (const auto* persist = std::get_if<PersistElection>(&effect)) {
    election_ = persist->state;
    sync_ms_ += network_.SyncMs();
  } else if (const auto* leads = std::get_if<BecomeLeader>(&effect)) {
    Trace(fmt::format("leads epoch {} from {}", leads->epoch.value(), log_.End().offset.value()));
    checks_.OnLeader(id_, leads->epoch, log_);
  } else if (const auto* change = std::get_if<AppendLeaderChange>(&effect)) {
    if (change->with_voters) Append({change->epoch, ++counts_.records, std::nullopt});
    AppendAsLeader(change->with_voters ? std::optional(raft_->voters()) : std::nullopt);
  } else if (const auto* voters = std::get_if<AppendVoters>(&effect)) {
    if (voters->kraft_version) ++counts_.version_raises;
    AppendAsLeader(voters->voters);
  } else if (const auto* advance = std::get_if<AdvanceHighWatermark>(&effect)) {
    checks_.OnCommit(id_, raft_->epoch(), applied_, advance->offset, log_);
    applied_ = advance->offset;
  } else if (const auto* vote = std::get_if<SendVote>(&effect)) {
    Send(*vote);
  } else if (const auto* begin = std::get_if<SendBeginQuorumEpoch>(&effect)) {
    Send(*begin);
  } else if (const auto* end = std::get_if<SendEndQuorumEpoch>(&effect)) {
    Send(*end);
  } else if (std::holds_alternative<AcceptRecords>(effect)) {
    for (const SimRecord& record : fetched_records_) Append(record);
    const auto has_voters = [](const SimRecord& record) { return record.voters.has_value(); };
    if (std::ranges::any_of(fetched_records_, has_voters)) NotifyVotersChanged();
    if (!fetched_records_.empty()) Step(Appended{});
  } else if (const auto* truncate = std::get_if<TruncateTo>(&effect)) {
    ++counts_.truncations;
    checks_.OnTruncate(id_, log_, truncate->offset, applied_);
    if (checks_.violation().has_value()) return;
    log_.TruncateTo(truncate->offset);
    flush_target_ = std::min(flush_target_, truncate->offset);
    Step(Truncated{});
    NotifyVotersChanged();
  } else if (const auto* snapshot = std::get_if<FetchSnapshot>(&effect)) {
    FetchSnapshotFromLeader(snapshot->id);
  } else if (const auto* done = std::get_if<VoterChangeDone>(&effect)) {
    if (done->error == RaftError::kNone) ++counts_.voter_changes;
  }
}

void SimNode::Append(SimRecord record) {
  log_.Append(std::move(record));
  checks_.OnAppend(id_, log_);
}

void SimNode::AppendAsLeader(std::optional<VoterSet> voters) {
  Append({raft_->epoch(), ++counts_.records, voters});
  if (voters.has_value()) NotifyVotersChanged();
  Step(Appended{});
  StartFlush();
}

void SimNode::NotifyVotersChanged() {
  const auto [voters, offset] = log_.VotersBefore(log_.End().offset);
  Step(VotersChanged{voters, offset, KraftVersionOf(voters)});
}

void SimNode::StartFlush() {
  if (flushing_ || log_.flushed() == log_.End().offset) return;
  flushing_ = true;
  flush_target_ = log_.End().offset;
  After(network_.SyncMs(), [this] {
    flushing_ = false;
    log_.Flush(flush_target_);
    Step(Flushed{flush_target_});
    StartFlush();
  });
}

// ---- Requests

template <typename Response>
void SimNode::Call(NodeId to, int64_t extra_ms, std::function<Response(SimNode&)> serve,
                   std::function<void(const Response&)> received, std::function<void()> failed) {
  const auto once = [done = std::make_shared<bool>(false)] { return !std::exchange(*done, true); };
  After(extra_ms + kRequestTimeoutMs, [once, failed] {
    if (once()) failed();
  });
  // A request is delivered even if its sender dies. A response only reaches the process that sent the request.
  const auto reply = [this, incarnation = incarnation_](int64_t delay_ms, std::function<void()> run) {
    if (incarnation == incarnation_ && is_up()) After(delay_ms, std::move(run));
  };
  const auto deliver = [this, to, serve, received, failed, once, reply] {
    if (network_.IsCut(id_, to)) return;
    SimNode& target = *peers_.at(to);
    const bool way_back = !network_.IsCut(to, id_) && !network_.Chance(network_.conditions().loss);
    if (!target.is_up()) {
      if (!way_back) return;
      return reply(network_.DelayMs(), [this, to, once, failed] {
        if (!once()) return;
        failed();
        if (options_.reports_peer_death && !peers_.at(to)->is_up()) Step(PeerDied{to});
      });
    }
    target.sync_ms_ = 0;
    const Response response = serve(target);
    const int64_t sync_ms = target.sync_ms_;
    target.Settle();
    if (!way_back) return;
    reply(sync_ms + network_.DelayMs(), [once, received, response] {
      if (once()) received(response);
    });
  };
  const int copies = network_.Chance(network_.conditions().duplicates) ? 2 : 1;
  for (int i = 0; i < copies; ++i) {
    if (!network_.Chance(network_.conditions().loss)) network_.After(extra_ms + network_.DelayMs(), deliver);
  }
}

void SimNode::Send(const SendVote& send) {
  if (!send.request.pre_vote) checks_.OnVote(self().key, send.request.epoch, send.request.candidate);
  Call<VoteResponse>(
      send.to.id, sync_ms_,
      [this, request = send.request](SimNode& peer) {
        ResponseWithEffects<VoteResponse> result = peer.raft_->Vote(request, now_ms());
        const bool granted = result.response.granted;
        if (granted && !request.pre_vote) checks_.OnVote(peer.self().key, request.epoch, request.candidate);
        peer.Trace(fmt::format("{} {} of {} in epoch {}", granted ? "grants" : "refuses",
                               request.pre_vote ? "pre-vote" : "vote", id_.value(), request.epoch.value()));
        return peer.Respond(std::move(result));
      },
      [this, send](const VoteResponse& response) {
        Step(VoteResponseReceived{send.to, send.request, response});
      },
      [this, to = send.to.id] { Step(RequestFailed{to}); });
}

void SimNode::Send(const SendBeginQuorumEpoch& send) {
  const ReplicaKey to = send.to;
  Call<QuorumEpochResponse>(
      to.id, sync_ms_,
      [this, send](SimNode& peer) {
        return peer.Respond(peer.raft_->BeginQuorumEpoch(send.request, now_ms()));
      },
      [this, to](const QuorumEpochResponse& response) {
        Step(BeginQuorumEpochResponseReceived{to, response});
      },
      [this, to] { Step(RequestFailed{to.id}); });
}

void SimNode::Send(const SendEndQuorumEpoch& send) {
  const ReplicaKey to = send.to;
  Call<QuorumEpochResponse>(
      to.id, sync_ms_,
      [this, send](SimNode& peer) {
        return peer.Respond(peer.raft_->EndQuorumEpoch(send.request, now_ms()));
      },
      [this, to](const QuorumEpochResponse& response) { Step(EndQuorumEpochResponseReceived{to, response}); },
      [this, to] { Step(RequestFailed{to.id}); });
}

void SimNode::RequestOwnVoterChange() {
  const std::optional<VoterChange> change = raft_->TakeOwnVoterChange(now_ms());
  if (!change.has_value()) return;
  const bool is_update = std::holds_alternative<UpdateVoterRequest>(*change);
  Call<RaftError>(
      raft_->leader_id(), 0,
      [this, change](SimNode& peer) { return peer.Respond(peer.raft_->ChangeVoters(*change, now_ms())); },
      [this, is_update, epoch = raft_->epoch()](const RaftError& error) {
        if (error == RaftError::kNone && is_update) raft_->OnOwnUpdateAccepted(epoch);
      },
      [] {});
}

// ---- Fetching

void SimNode::EndFetchAfter(int64_t delay_ms) {
  After(delay_ms, [this, fetch = fetch_] {
    if (fetch == fetch_) fetching_ = false;
  });
}

void SimNode::Fetch() {
  const FetchTarget target = raft_->fetch_target();
  if (target != fetching_from_) fetching_ = false;
  if (fetching_ || target.kind == FetchTarget::Kind::kNoTarget) return;
  RequestOwnVoterChange();
  if (options_.flush_before_ack && log_.flushed() != log_.End().offset) return StartFlush();
  fetching_ = true;
  fetching_from_ = target;
  ++fetch_;
  if (target.kind == FetchTarget::Kind::kLeader) return FetchFrom(target.leader);
  const NodeId any = std::next(peers_.begin(), network_.Random(0, std::ssize(peers_) - 1))->first;
  return any == id_ ? EndFetchAfter(10) : FetchFrom(any);
}

SimNode::FetchReply SimNode::ServeFetch(const FetchRequest& request) {
  FetchReply reply{Respond(raft_->Fetch(request, now_ms())), {}};
  if (reply.response.error != RaftError::kNone || reply.response.diverging || reply.response.snapshot)
    return reply;
  for (Offset at = request.fetch_offset; at < log_.End().offset && reply.records.size() < kMaxRecordsOfFetch;
       ++at) {
    reply.records.push_back(log_.At(at));
  }
  return reply;
}

void SimNode::FetchFrom(NodeId from) {
  const OffsetAndEpoch end = log_.End();
  const FetchRequest request{self().key, raft_->epoch(), end.offset, end.epoch};
  const uint64_t fetch = fetch_;
  Call<FetchReply>(
      from, 0, [request](SimNode& peer) { return peer.ServeFetch(request); },
      [this, from, fetch, end](const FetchReply& reply) {
        if (fetch != fetch_ || !fetching_ || log_.End() != end) return;
        fetched_records_ = reply.records;
        Step(FetchResponseReceived{from, reply.response});
        fetched_records_.clear();
        if (fetch != fetch_) return;  // The response has started a snapshot fetch.
        const bool more = !reply.records.empty() || reply.response.diverging.has_value();
        EndFetchAfter(more ? 0 : network_.Random(1, options_.fetch_wait_ms));
      },
      [this, from, fetch] {
        if (fetch != fetch_) return;
        Step(RequestFailed{from});
        EndFetchAfter(network_.Random(5, 20));
      });
}

void SimNode::FetchSnapshotFromLeader(const OffsetAndEpoch& snapshot) {
  const NodeId from = raft_->leader_id();
  const FetchSnapshotRequest request{self().key, raft_->epoch(), snapshot};
  const uint64_t fetch = ++fetch_;
  fetching_ = true;
  fetching_from_ = raft_->fetch_target();
  Call<SnapshotReply>(
      from, network_.Random(0, 200),
      [this, request](SimNode& peer) {
        SnapshotReply reply{peer.raft_->ValidateFetchSnapshot(request, now_ms()), std::nullopt};
        RaftError& error = reply.response.error;
        if (error == RaftError::kNone && peer.log_.snapshot().id != request.snapshot) {
          error = RaftError::kSnapshotNotFound;
        }
        if (error == RaftError::kNone) reply.snapshot = peer.log_.snapshot();
        return reply;
      },
      [this, from, fetch](const SnapshotReply& reply) {
        if (fetch != fetch_ || !fetching_) return;
        Step(FetchSnapshotResponseReceived{from, reply.response.error, reply.response.leader});
        fetching_ = false;
        if (!reply.snapshot.has_value() || raft_->fetch_target() != fetching_from_) return;
        if (reply.snapshot->id.offset <= raft_->high_watermark()) return;
        log_.Install(*reply.snapshot);
        flush_target_ = log_.End().offset;
        ++counts_.snapshots_fetched;
        Step(Truncated{});
        NotifyVotersChanged();
      },
      [this, fetch] {
        if (fetch == fetch_) fetching_ = false;
      });
}

}  // namespace dohle::raft
