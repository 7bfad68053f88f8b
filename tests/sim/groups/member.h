// The state of one member's process, which its membership protocol and its application share. The class
// records the member's tenures in the history. It must be used on the first executor of its node.
//
// A tenure ends when the member's lease does. The lease lasts as long as no timeout allows the coordinator to
// remove the member. A heartbeat alone does not extend it, because a deposed coordinator also answers
// heartbeats. It takes a later commit to the same broker, which only the true coordinator can replicate.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "tests/sim/groups/workload.h"

namespace dohle::sim::groups {

struct Subscription {
  std::set<std::string> topics;
  // If this is not empty, the consumer protocol sends it instead of the names. It matches exactly `topics`.
  std::string regex;

  friend bool operator==(const Subscription&, const Subscription&) = default;
};

// Returns a subscription that suits `workload`.
Subscription DrawSubscription(GroupWorkload& workload);

class Member {
 public:
  // The fields that describe the member in its requests.
  struct Identity {
    std::string member_id;
    std::optional<std::string> instance_id;
    int32_t epoch = 0;  // The member epoch or the generation.
    Subscription subscription;
  };
  // Describes when and where a request was sent.
  struct Attempt {
    MonotonicTime sent_at;
    uint64_t lookups = 0;  // It changes whenever the coordinator's address may have changed.
  };
  struct Position {
    uint64_t acquisition = 0;       // It differs each time that the member acquires a partition.
    std::optional<int64_t> offset;  // It is unknown until the committed offset has been fetched.
    int32_t leader_epoch = -1;      // The epoch of the last consumed batch, or -1 if it is unknown.
  };

  // `env` and `workload` must outlive this object.
  Member(env::Env& env, GroupWorkload& workload, std::string name, Identity identity);

  const std::string& name() const { return client_.id(); }
  MonotonicTime now() const { return client_.now(); }
  GroupWorkload& workload() { return workload_; }
  Identity& identity() { return identity_; }
  const std::map<TopicPartition, Position>& owned() const { return owned_; }
  // Returns whether the member owns partitions that are no longer assigned to it.
  bool revoking() const { return owned_.size() > assigned_.size(); }
  bool has_lease() const { return now() < lease_end_; }

  // Replaces the assignment. The member acquires the new partitions at once, and keeps the others until
  // Revoke() is called.
  void Assign(std::set<TopicPartition> assigned);
  // Releases the partitions that are no longer assigned.
  void Revoke();
  // Releases all partitions and ends the lease.
  void LoseAll();
  // Sets the position in a partition. Returns false if the member has released it since `acquisition`.
  bool Seek(const TopicPartition& partition, uint64_t acquisition, int64_t offset, int32_t leader_epoch = -1);

  Attempt BeginAttempt() const { return {now(), lookups_}; }
  // Records a heartbeat whose response left nothing to do, so that no rebalance timer was running.
  void OnCleanHeartbeat(const Attempt& heartbeat) { clean_heartbeat_ = heartbeat; }

  // Sends a request to the coordinator. Some responses are dropped on purpose.
  template <typename Response, typename Request>
  env::Task<StatusOr<kafka::client::DecodedResponse<Response>>> Call(Request request, int16_t version) {
    auto response = co_await client_.Call<Response>(coordinator_, std::move(request), version);
    if (!response.ok()) ++lookups_;
    if (response.ok() && workload_.Misbehave(0.05)) co_return absl::UnavailableError("the response was lost");
    co_return response;
  }
  // Returns the committed offset, or -1 if there is none. Sets `*leader_epoch`, unless that is null.
  env::Task<StatusOr<int64_t>> FetchOffset(TopicPartition partition, int32_t* leader_epoch = nullptr);
  // Commits the known positions once. Returns whether the coordinator has accepted all of them.
  env::Task<bool> CommitPositions();
  // Handles the errors after which clients look up the coordinator and retry. Returns false for all others.
  bool HandleCoordinatorError(kafka::ErrorCode error);
  // Records the kind of group that a successful join has found, to count the conversions.
  void OnJoined(bool consumer_group);
  // Records that `request` must not have failed with `error`.
  void Violation(std::string_view request, kafka::ErrorCode error);
  // Returns true after a violation that is fatal for the Java client, whose application must then be restarted.
  bool has_failed() const { return has_failed_; }

 private:
  // Extends the lease after a successful commit. `heartbeat` is the last clean one before the commit was sent.
  void ExtendLease(const Attempt& heartbeat, const Attempt& commit);
  // Makes the open tenures agree with `owned_` and `lease_end_`.
  void RecordTenures();

  GroupWorkload& workload_;
  Client client_;
  const RequestTarget coordinator_ = RequestTarget::CoordinatorOf(workload_.group);
  Identity identity_;
  std::set<TopicPartition> assigned_;  // This is always a subset of `owned_`.
  std::map<TopicPartition, Position> owned_;
  std::map<TopicPartition, size_t> open_tenures_;  // The values are indices into the history.
  uint64_t acquisitions_ = 0;
  uint64_t lookups_ = 0;
  std::optional<Attempt> clean_heartbeat_;
  MonotonicTime lease_end_;
  MonotonicTime lost_at_;
  bool has_failed_ = false;
};

}  // namespace dohle::sim::groups
