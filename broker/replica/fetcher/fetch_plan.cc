#include "broker/replica/fetcher/fetch_plan.h"

#include <algorithm>

#include "lib/base/backoff.h"

namespace dohle::replica {
namespace {

using kafka::ErrorCode;
using kafka::FetchRequest;
using kafka::FetchResponse;

// Followers and leaders learn about a new epoch within milliseconds of each other. The first retry is
// therefore quick, because replica.fetch.backoff.ms would dominate the duration of a failover.
constexpr int64_t kFirstDelayMs = 10;
// While some partitions are held for a truncation or a sync, a fetch waits at the leader for at most this
// time, so that the next fetch can include those partitions soon.
constexpr int32_t kWaitWhileTruncatingMs = 10;
constexpr int64_t kBrokersPerUsualWait = 4;
constexpr int64_t kIdleWaitsPerTimeout = 6;
// The size limit for the first fetch of an empty replica of a tiered topic. The limit is small, because the
// follower discards the response and asks the leader where to start if the partition already has committed
// records.
constexpr int32_t kFirstTieredFetchBytes = 16 << 10;

bool IsSamePosition(const FetchPosition& a, const FetchPosition& b) {
  return a.leader_epoch == b.leader_epoch && a.fetch_offset == b.fetch_offset &&
         a.last_fetched_epoch == b.last_fetched_epoch && a.log_start_offset == b.log_start_offset &&
         a.may_skip == b.may_skip && a.stored_log_start == b.stored_log_start;
}

template <typename Topic>
Topic& TopicOf(std::vector<Topic>& topics, const TopicId& id) {
  if (topics.empty() || topics.back().topic_id != id) topics.emplace_back().topic_id = id;
  return topics.back();
}

}  // namespace

bool FetchPlan::Follow(const TopicIdPartition& key, const FetchPosition& position) {
  const auto [place, is_new] = entries_.try_emplace(key);
  Entry& entry = place->second;
  if (!is_new && entry.position.leader_epoch >= position.leader_epoch) return false;
  if (is_new) {
    ++counts_[kReady];
    // The partition may have been removed since the last request. That pending removal is cancelled, because
    // the leader drops a partition that one request lists both as fetched and as forgotten.
    entry.in_session = forgotten_.erase(key) > 0;
  }
  entry.position = position;
  entry.leader_high_watermark = kNoOffset;
  entry.attempts = entry.out_of_range = 0;
  SetState(key, entry, kReady);
  return true;
}

void FetchPlan::Forget(const TopicIdPartition& key) {
  const auto found = entries_.find(key);
  if (found == entries_.end()) return;
  Entry& entry = found->second;
  SetState(key, entry, kReady);
  --counts_[kReady];
  if (entry.in_session) forgotten_.insert(key);
  entries_.erase(found);
}

FetchPlan::Entry* FetchPlan::Find(const TopicIdPartition& key, LeaderEpoch leader_epoch) {
  const auto found = entries_.find(key);
  if (found == entries_.end() || found->second.position.leader_epoch != leader_epoch) return nullptr;
  return &found->second;
}

void FetchPlan::SetState(const TopicIdPartition& key, Entry& entry, State state) {
  if (entry.state == kDelayed) delayed_.erase({entry.due_ms, key});
  DOHLE_CHECK(counts_[entry.state] > 0);
  --counts_[entry.state];
  ++counts_[state];
  entry.state = state;
  MarkChanged(key, entry);
}

void FetchPlan::MarkChanged(const TopicIdPartition& key, Entry& entry) {
  if (!std::exchange(entry.changed, true)) changed_.push_back(key);
}

void FetchPlan::SetDelayed(const TopicIdPartition& key, Entry& entry, int64_t until_ms) {
  // The end of the delay would revive a partition that has failed for the rest of its leader epoch.
  DOHLE_CHECK(entry.state != kFailed);
  SetState(key, entry, kDelayed);
  entry.due_ms = until_ms;
  delayed_.insert({until_ms, key});
}

void FetchPlan::WakeDelayed(int64_t now_ms) {
  while (!delayed_.empty() && delayed_.begin()->first <= now_ms) {
    const TopicIdPartition key = delayed_.begin()->second;
    SetState(key, entries_.at(key), kReady);
  }
}

bool FetchPlan::AnyReady(int64_t now_ms) {
  WakeDelayed(now_ms);
  DOHLE_CHECK(counts_[kDelayed] == delayed_.size());
  DOHLE_CHECK(counts_[kReady] + counts_[kDelayed] + counts_[kHeld] + counts_[kFailed] == entries_.size());
  return counts_[kReady] > 0;
}

bool FetchPlan::IsReady(const TopicIdPartition& key, int64_t now_ms) {
  WakeDelayed(now_ms);
  return entries_.at(key).state == kReady;
}

std::optional<FetchRequest> FetchPlan::Next(BrokerEpoch broker_epoch, int64_t now_ms) {
  if (!AnyReady(now_ms)) return std::nullopt;
  DOHLE_CHECK(session_epoch_ == 0 || (session_epoch_ > 0 && session_id_ != 0));
  FetchRequest request;
  request.replica_id = options_.node_id.value();
  request.replica_state.replica_id = options_.node_id.value();
  request.replica_state.replica_epoch = broker_epoch.value();
  if (session_epoch_ == 0 || !changed_.empty()) changed_ms_ = now_ms;
  request.max_wait_ms = MaxWaitMs(now_ms);
  request.min_bytes = options_.replica_fetch_min_bytes;
  request.max_bytes = options_.replica_fetch_response_max_bytes;
  request.session_id = session_id_;
  request.session_epoch = session_epoch_;
  if (session_epoch_ == 0) {
    AddEverything(&request);
  } else {
    AddChanges(&request);
  }
  changed_.clear();
  forgotten_.clear();
  return request;
}

int64_t FetchPlan::IdleWaitMs(int64_t now_ms) const {
  const int64_t usual_ms = options_.replica_fetch_wait_max_ms;
  // The wait is extended only for an idle session in a large cluster. It is not extended if
  // replica.fetch.min.bytes is above 1, because a few new records would then be delayed for the whole wait.
  if (brokers_ <= kBrokersPerUsualWait || now_ms - changed_ms_ <= usual_ms ||
      options_.replica_fetch_min_bytes > 1)
    return usual_ms;
  // Every partition must also have nothing left to exchange with the leader. A long wait would delay the
  // follower's receipt of a new high watermark. It would also delay the report that a rebuild has ended, and
  // a negative log start offset marks such a rebuild.
  const auto is_committed = [](const Entries::value_type& entry) {
    return entry.second.state == kReady && entry.second.position.log_start_offset >= Offset(0) &&
           entry.second.leader_high_watermark == entry.second.position.fetch_offset;
  };
  if (!std::ranges::all_of(entries_, is_committed)) return usual_ms;
  const int64_t timeout_ms =
      std::min<int64_t>(options_.replica_lag_time_max_ms, options_.replica_socket_timeout_ms);
  return std::max(usual_ms, std::min({now_ms - changed_ms_, usual_ms * brokers_ / kBrokersPerUsualWait,
                                      timeout_ms / kIdleWaitsPerTimeout}));
}

int32_t FetchPlan::MaxWaitMs(int64_t now_ms) const {
  int64_t wait_ms = IdleWaitMs(now_ms);
  if (counts_[kHeld] > 0) wait_ms = std::min<int64_t>(wait_ms, kWaitWhileTruncatingMs);
  if (!delayed_.empty()) wait_ms = std::min(wait_ms, std::max<int64_t>(1, delayed_.begin()->first - now_ms));
  return static_cast<int32_t>(wait_ms);
}

void FetchPlan::AddEverything(FetchRequest* request) {
  const auto add = [&](Entries::iterator from, Entries::iterator to) {
    for (; from != to; ++from) {
      Entry& entry = from->second;
      entry.changed = false;
      entry.in_session = entry.state == kReady;
      if (entry.in_session) AddToRequest(from->first, entry, request);
    }
  };
  const auto first = entries_.upper_bound(last_served_);
  add(first, entries_.end());
  add(entries_.begin(), first);
}

void FetchPlan::AddChanges(FetchRequest* request) {
  std::sort(changed_.begin(), changed_.end());
  for (const TopicIdPartition& key : changed_) {
    const auto found = entries_.find(key);
    if (found == entries_.end()) continue;
    Entry& entry = found->second;
    if (!std::exchange(entry.changed, false)) continue;
    if (entry.state != kReady) {
      if (std::exchange(entry.in_session, false)) forgotten_.insert(key);
    } else if (!entry.in_session || !IsSamePosition(entry.session_position, entry.position)) {
      entry.in_session = true;
      AddToRequest(key, entry, request);
    }
  }
  for (const TopicIdPartition& key : forgotten_) {
    TopicOf(request->forgotten_topics_data, key.topic_id).partitions.push_back(key.partition.value());
  }
}

void FetchPlan::AddToRequest(const TopicIdPartition& key, Entry& entry, FetchRequest* request) const {
  DOHLE_CHECK(entry.state == kReady);
  // The leader would remove a partition that the request also lists as forgotten.
  DOHLE_CHECK(!forgotten_.contains(key));
  entry.session_position = entry.position;
  FetchRequest::FetchPartition& partition = TopicOf(request->topics, key.topic_id).partitions.emplace_back();
  partition.partition = key.partition.value();
  partition.current_leader_epoch = entry.position.leader_epoch.value();
  partition.fetch_offset = entry.position.fetch_offset.value();
  partition.last_fetched_epoch = entry.position.last_fetched_epoch.value();
  partition.log_start_offset =
      entry.position.stored_log_start.value_or(entry.position.log_start_offset).value();
  partition.partition_max_bytes = std::min(options_.replica_fetch_max_bytes,
                                           entry.position.may_skip ? kFirstTieredFetchBytes : INT32_MAX);
}

std::optional<int64_t> FetchPlan::next_due_ms() const {
  if (delayed_.empty()) return std::nullopt;
  return delayed_.begin()->first;
}

SessionResult FetchPlan::OnResponse(const FetchResponse& response) {
  const bool full = session_epoch_ == 0;
  switch (static_cast<ErrorCode>(response.error_code)) {
    case ErrorCode::kNone:
      break;
    case ErrorCode::kFetchSessionIdNotFound:
      session_id_ = 0;
      [[fallthrough]];
    case ErrorCode::kInvalidFetchSessionEpoch:
    case ErrorCode::kFetchSessionTopicIdError:
      session_epoch_ = 0;
      return full ? SessionResult::kBackOff : SessionResult::kNewSession;
    default:
      session_epoch_ = 0;
      return SessionResult::kBackOff;
  }
  if (full) {
    // A session id of 0 means that the leader's session cache is full. Every fetch is then a full fetch.
    session_id_ = response.session_id;
    session_epoch_ = session_id_ == 0 ? 0 : 1;
    return SessionResult::kOk;
  }
  if (response.session_id != session_id_) {
    session_epoch_ = 0;
    return SessionResult::kNewSession;
  }
  session_epoch_ = session_epoch_ == INT32_MAX ? 1 : session_epoch_ + 1;
  return SessionResult::kOk;
}

// The session id is kept, because a request with epoch 0 and that id closes the old session on the leader.
void FetchPlan::OnConnectionLost() { session_epoch_ = 0; }

FetchAction FetchPlan::HandlePartitionResponse(const TopicId& topic_id,
                                               const FetchResponse::PartitionData& data, int64_t now_ms) {
  using Kind = FetchAction::Kind;
  FetchAction action;
  const TopicIdPartition key{topic_id, PartitionIndex(data.partition_index)};
  const auto found = entries_.find(key);
  if (found == entries_.end()) return action;
  Entry& entry = found->second;
  const bool current =
      entry.state == kReady && entry.in_session && IsSamePosition(entry.session_position, entry.position);
  if (!current) return action;
  action.leader_epoch = entry.position.leader_epoch;
  action.error = static_cast<ErrorCode>(data.error_code);
  switch (action.error) {
    case ErrorCode::kNone:
      if (data.diverging_epoch.end_offset >= 0 || data.diverging_epoch.epoch >= 0) {
        action.kind = Kind::kTruncate;
        action.diverging_epoch = {LeaderEpoch(data.diverging_epoch.epoch),
                                  Offset(data.diverging_epoch.end_offset)};
        ++entry.attempts;
        SetState(key, entry, kHeld);
        return action;
      }
      action.kind = Kind::kAppend;
      if (data.records && !data.records->empty()) last_served_ = key;
      return action;
    case ErrorCode::kOffsetOutOfRange:
      action.kind = Kind::kFindOffsets;
      action.out_of_range = ++entry.out_of_range;
      ++entry.attempts;
      SetState(key, entry, kHeld);
      return action;
    case ErrorCode::kOffsetMovedToTieredStorage:
      action.kind = Kind::kFindStart;
      ++entry.attempts;
      SetState(key, entry, kHeld);
      return action;
    case ErrorCode::kFencedLeaderEpoch:
      // The leader has a newer epoch. This broker will receive it with the metadata and call Follow().
      action.kind = Kind::kFailed;
      SetState(key, entry, kFailed);
      return action;
    default:
      Retry(key, entry, now_ms);
      return action;
  }
}

void FetchPlan::Retry(const TopicIdPartition& key, Entry& entry, int64_t now_ms) {
  const int64_t delay_ms =
      Backoff::FromMs(kFirstDelayMs, options_.replica_fetch_backoff_ms).DelayMs(entry.attempts++);
  SetDelayed(key, entry, now_ms + delay_ms);
}

void FetchPlan::MoveTo(const TopicIdPartition& key, const FetchPosition& position,
                       Offset leader_high_watermark) {
  Entry* entry = Find(key, position.leader_epoch);
  if (entry == nullptr || entry->state == kFailed) return;
  if (leader_high_watermark != kNoOffset) {
    entry->leader_high_watermark = leader_high_watermark;
    entry->attempts = entry->out_of_range = 0;
  }
  entry->position = position;
  if (entry->state != kReady) {
    SetState(key, *entry, kReady);
  } else if (!IsSamePosition(entry->session_position, position)) {
    MarkChanged(key, *entry);
  }
}

bool FetchPlan::ConfirmLogStart(const TopicIdPartition& key, Offset stored) {
  Entry& entry = entries_.at(key);
  if (stored < entry.position.log_start_offset) return false;
  entry.position.stored_log_start.reset();
  if (entry.state == kReady && !IsSamePosition(entry.session_position, entry.position))
    MarkChanged(key, entry);
  return true;
}

void FetchPlan::Delay(const TopicIdPartition& key, LeaderEpoch leader_epoch, int64_t now_ms) {
  Entry* entry = Find(key, leader_epoch);
  if (entry != nullptr && entry->state != kFailed) Retry(key, *entry, now_ms);
}

void FetchPlan::DelayUntil(const TopicIdPartition& key, LeaderEpoch leader_epoch, int64_t until_ms) {
  Entry* entry = Find(key, leader_epoch);
  if (entry != nullptr && entry->state == kReady) SetDelayed(key, *entry, until_ms);
}

void FetchPlan::DelayLagging(int64_t until_ms) {
  for (const auto& [key, entry] : entries_) {
    if (entry.position.fetch_offset < entry.leader_high_watermark)
      DelayUntil(key, entry.position.leader_epoch, until_ms);
  }
}

void FetchPlan::Fail(const TopicIdPartition& key, LeaderEpoch leader_epoch) {
  Entry* entry = Find(key, leader_epoch);
  if (entry != nullptr) SetState(key, *entry, kFailed);
}

int FetchPlan::attempts(const TopicIdPartition& key) const {
  const auto found = entries_.find(key);
  return found == entries_.end() ? 0 : found->second.attempts;
}

const FetchPosition* FetchPlan::Position(const TopicIdPartition& key) const {
  const auto found = entries_.find(key);
  return found == entries_.end() ? nullptr : &found->second.position;
}

int64_t FetchPlan::lag(const TopicIdPartition& key) const {
  const auto found = entries_.find(key);
  if (found == entries_.end() || found->second.leader_high_watermark == kNoOffset) return -1;
  return std::max<int64_t>(
      0, found->second.leader_high_watermark.value() - found->second.position.fetch_offset.value());
}

}  // namespace dohle::replica
