// Decides what a follower requests from one leader and how it handles the responses. It tracks the fetch
// position of each partition, the incremental fetch session (KIP-227) and the retry delays. This is the logic
// of Kafka's fetcher thread without its I/O, which ReplicaFetcher performs.
//
//   if (auto request = plan.Next(broker_epoch, now_ms)) {
//     // Send the request. If the connection fails, call plan.OnConnectionLost().
//     plan.OnResponse(response);
//     // Call plan.HandlePartitionResponse() for each partition in the response, and carry out the result.
//     // Then report the outcome with plan.MoveTo(), plan.Delay() or plan.Fail().
//   }
//
// Each partition is in one of four states:
// - A ready partition is fetched.
// - A delayed partition becomes ready when its delay has elapsed.
// - A held partition must have its log truncated, reset or synced. It is not fetched until MoveTo() or
//   Delay() is called.
// - A failed partition is not fetched until Follow() gives it a newer leader epoch.
//
// The class uses no clock, network or log, and is not thread-safe. Times are monotonic milliseconds. Except
// for the first request of a session, the cost of Next() depends only on the number of changed partitions.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <set>

#include "broker/replica/partition/replica_follower.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/fetch_request.h"
#include "lib/kafka/messages/fetch_response.h"
#include "lib/kafka/settings/settings.h"

namespace dohle::replica {

struct TopicIdPartition {
  TopicId topic_id;
  PartitionIndex partition;

  friend auto operator<=>(const TopicIdPartition&, const TopicIdPartition&) = default;
  template <typename H>
  friend H AbslHashValue(H h, const TopicIdPartition& key) {
    return H::combine(std::move(h), key.topic_id, key.partition);
  }
};

struct FetchPlanOptions : kafka::BrokerSettings {
  NodeId node_id = kNoNode;  // The id of this broker.
};

// The action that the fetcher must take for one partition of a response.
struct FetchAction {
  enum class Kind : uint8_t {
    // No action is needed. The partition has changed since the request, or it was delayed because of `error`.
    kNothing,
    // Append the records and take over the high watermark, even if there are no records. Then call MoveTo().
    kAppend,
    // Truncate the log to `diverging_epoch`. The partition is now held.
    kTruncate,
    // The offset is out of range, so request the leader's log start and end offsets. The partition is now
    // held.
    kFindOffsets,
    // The leader has the records only in tiered storage, so ask it where and with which state the local log
    // should start (see tiered/starting_state.h). The partition is now held.
    kFindStart,
    // The leader epoch is fenced. The partition is not fetched again in this epoch.
    kFailed,
  };
  Kind kind = Kind::kNothing;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  // The leader epoch in the request.
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  storage::EpochEnd diverging_epoch;
  int out_of_range = 0;  // The number of consecutive OFFSET_OUT_OF_RANGE errors, including this one.
};

// The state of the fetch session after a response.
enum class SessionResult : uint8_t {
  // The response is valid, and the caller should process its partitions.
  kOk,
  // The response must be ignored. The caller should fetch again immediately, which starts a new session.
  kNewSession,
  // The response has a top-level error and must be ignored. The caller should back off before it fetches
  // again.
  kBackOff,
};

class FetchPlan {
 public:
  explicit FetchPlan(const FetchPlanOptions& options) : options_(options) {}

  // Starts fetching the partition at `position`, and returns true. Does nothing and returns false if the
  // partition is already known with the same or a newer leader epoch.
  bool Follow(const TopicIdPartition& key, const FetchPosition& position);
  // Stops fetching the partition.
  void Forget(const TopicIdPartition& key);

  // Returns true if Next() would return a request.
  bool AnyReady(int64_t now_ms);
  // Returns true if the partition, which must be known, is neither delayed nor held and has not failed.
  bool IsReady(const TopicIdPartition& key, int64_t now_ms);
  // Returns the next request, or nothing if no partition is ready. The caller must report its outcome with
  // OnResponse() or OnConnectionLost() before it calls Next() again.
  std::optional<kafka::FetchRequest> Next(BrokerEpoch broker_epoch, int64_t now_ms);
  // Returns the time at which the next delayed partition becomes ready, or nothing if none is delayed.
  std::optional<int64_t> next_due_ms() const;

  // Lets the fetches of an idle session wait longer than replica.fetch.wait.max.ms. `brokers` is the size of
  // the cluster, and zero disables the longer waits. The wait grows with that size, because the number of
  // empty fetches would otherwise grow with its square. New records end the wait as usual. The caller must be
  // able to interrupt a waiting fetch.
  void AllowLongWaits(int64_t brokers) { brokers_ = brokers; }

  // Updates the fetch session from the top-level fields of `response`.
  SessionResult OnResponse(const kafka::FetchResponse& response);
  // Records that the connection was lost, so that the next request starts a new session.
  void OnConnectionLost();

  // Decides how to handle one partition of the response, and updates the partition's state.
  FetchAction HandlePartitionResponse(const TopicId& topic_id,
                                      const kafka::FetchResponse::PartitionData& data, int64_t now_ms);

  // Sets the fetch position and makes the partition ready. `leader_high_watermark` is kNoOffset after a
  // truncation. Any other value counts as a successful fetch and resets the backoff.
  //
  // This method, Delay(), DelayUntil() and Fail() do nothing if the partition has been removed or has a
  // different leader epoch by now.
  void MoveTo(const TopicIdPartition& key, const FetchPosition& position, Offset leader_high_watermark);
  // A follower reports a higher log start offset to the leader only after that offset is in its checkpoint
  // files. `stored` is the offset in those files. If it has reached the partition's log start offset, the
  // method lets the next fetch report the new offset, and returns true. The partition must be known.
  bool ConfirmLogStart(const TopicIdPartition& key, Offset stored);
  // Delays the partition after a temporary failure, with exponential backoff.
  void Delay(const TopicIdPartition& key, LeaderEpoch leader_epoch, int64_t now_ms);
  // Delays a ready partition until `until_ms` for a quota or a busy disk. This does not count as a failure.
  void DelayUntil(const TopicIdPartition& key, LeaderEpoch leader_epoch, int64_t until_ms);
  // Calls DelayUntil() for all partitions that are behind the leader's high watermark. This never delays an
  // in-sync replica, because the high watermark cannot pass one.
  void DelayLagging(int64_t until_ms);
  // Makes all delayed partitions ready, because the quota that delayed them has changed.
  void EndDelays() { WakeDelayed(INT64_MAX); }
  // Stops fetching a ready partition until MoveTo() or Delay() is called. Use it if the log must be reset or
  // synced although the leader has reported no error.
  void Hold(const TopicIdPartition& key) { SetState(key, entries_.at(key), kHeld); }
  // Stops fetching the partition for the rest of this leader epoch.
  void Fail(const TopicIdPartition& key, LeaderEpoch leader_epoch);

  // Returns how often the partition was held or delayed by a failure since its last successful fetch.
  int attempts(const TopicIdPartition& key) const;
  // Returns the partition's fetch position, or null if the partition is unknown.
  const FetchPosition* Position(const TopicIdPartition& key) const;
  bool empty() const { return entries_.empty(); }
  size_t size() const { return entries_.size(); }
  size_t failed() const { return counts_[kFailed]; }
  // Returns the number of offsets by which the partition is behind the leader's high watermark, or -1 if that
  // is not known yet.
  int64_t lag(const TopicIdPartition& key) const;

 private:
  enum State : uint8_t { kReady, kDelayed, kHeld, kFailed, kStateCount };
  struct Entry {
    FetchPosition position;
    // The position that the leader's session has. It is valid if `in_session` is true.
    FetchPosition session_position;
    Offset leader_high_watermark{-1};
    int64_t due_ms = 0;  // The end of the delay, if the state is kDelayed.
    int attempts = 0;
    int out_of_range = 0;  // The number of attempts that failed with OFFSET_OUT_OF_RANGE.
    State state = kReady;
    bool in_session = false;
    bool changed = false;  // True if the partition is in `changed_`.
  };
  using Entries = std::map<TopicIdPartition, Entry>;

  // Returns the partition's entry, or null if it is unknown or has another leader epoch.
  Entry* Find(const TopicIdPartition& key, LeaderEpoch leader_epoch);
  void SetState(const TopicIdPartition& key, Entry& entry, State state);
  void MarkChanged(const TopicIdPartition& key, Entry& entry);
  void WakeDelayed(int64_t now_ms);
  void AddEverything(kafka::FetchRequest* request);
  void AddChanges(kafka::FetchRequest* request);
  void AddToRequest(const TopicIdPartition& key, Entry& entry, kafka::FetchRequest* request) const;
  void SetDelayed(const TopicIdPartition& key, Entry& entry, int64_t until_ms);
  void Retry(const TopicIdPartition& key, Entry& entry, int64_t now_ms);
  int32_t MaxWaitMs(int64_t now_ms) const;
  int64_t IdleWaitMs(int64_t now_ms) const;

  FetchPlanOptions options_;
  Entries entries_;
  std::array<size_t, kStateCount> counts_{};  // The number of entries in each state.
  std::vector<TopicIdPartition> changed_;     // The partitions that may differ from the leader's session.
  std::set<TopicIdPartition> forgotten_;  // The removed partitions that are still in the leader's session.
  std::set<std::pair<int64_t, TopicIdPartition>> delayed_;
  int64_t brokers_ = 0;
  int64_t changed_ms_ = 0;  // The time of the last request that followed a change of any partition.
  int32_t session_id_ = 0;
  int32_t session_epoch_ = 0;  // If this is 0, the next fetch starts a new session.
  // The last partition that received records. The leader fills a response in the order of the request, so a
  // full fetch lists this partition last to prevent starvation.
  TopicIdPartition last_served_;
};

}  // namespace dohle::replica
