// GroupMembership makes `topic consume` a member of a group. It uses the classic protocol with eager rebalances,
// which a group with the consumer protocol (KIP-848) also accepts. Its methods block, and only the main thread may
// call them. They retry temporary errors until the session's timeout, and their errors name the group.
//
// Only KeepAlive() sends heartbeats. A command whose output is blocked therefore loses its partitions to the other
// members after the session timeout.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "cli/core/session.h"
#include "cli/topic/classic_assignors.h"
#include "lib/env/running_tasks.h"
#include "lib/env/stop_signal.h"
#include "lib/kafka/messages/declarations.h"

namespace dohle::cli {

class GroupMembership {
 public:
  using Offsets = std::map<TopicPartition, int64_t>;

  // `session` must outlive this object.
  GroupMembership(Session& session, std::string group, std::set<std::string> topics)
      : session_(session), group_(std::move(group)), topics_(std::move(topics)) {}
  ~GroupMembership() { Disconnect(); }

  // Returns true before the first Join(), and after KeepAlive() has noticed a rebalance. The member owns no
  // partition then.
  bool must_join() const { return must_join_; }

  // Waits for the next generation, and returns the member's partitions with their committed offsets, which are -1 if
  // there are none. Returns kCancelled if the terminal is interrupted.
  StatusOr<Offsets> Join();
  // Sets the offset that the next commit stores for one of the member's partitions.
  void Advance(const TopicPartition& partition, int64_t offset);
  // Commits and sends a heartbeat if that is due. Call it several times a second.
  Status KeepAlive();
  // Commits, and leaves the group even if that fails. Returns an error if the offsets were not stored.
  Status Leave();

 private:
  using Exchange = std::function<Status(kafka::client::ClusterClient&)>;

  // Runs `exchange`, and aborts its requests when they take too long. With `joining`, it allows the time of a whole
  // rebalance, but also aborts them when the terminal is interrupted.
  Status Send(bool joining, const Exchange& exchange);
  env::Task<void> AbortWhenDue(env::StopSignal& done, env::MonotonicTime deadline, bool interruptible,
                               env::RunningTasks::Hold);
  Status Connect();
  void Disconnect();

  Status JoinOnce(kafka::client::ClusterClient& client, Offsets& assigned);
  Status AssignAsLeader(kafka::client::ClusterClient& client, const kafka::JoinGroupResponse& joined,
                        kafka::SyncGroupRequest& request);
  // Adds the partitions that the topics in `led_topics_` have gained, and then requests a rebalance.
  Status CountPartitions(kafka::client::ClusterClient& client);
  Status FetchCommitted(kafka::client::ClusterClient& client, Offsets& assigned);
  Status Commit(kafka::client::ClusterClient& client);
  Status Heartbeat(kafka::client::ClusterClient& client);
  // Returns whether `status` asks the member to join again, and records that.
  bool NoteRebalance(const Status& status);

  Session& session_;
  const std::string group_;
  const std::set<std::string> topics_;
  // The member has its own connections, because a broker would answer a heartbeat only after a waiting fetch.
  std::unique_ptr<kafka::client::ClusterClient> client_;
  bool aborted_ = false;  // AbortWhenDue() has closed `client_`.
  std::string member_id_;
  int32_t generation_ = -1;
  bool must_join_ = true;
  Offsets uncommitted_;
  PartitionCounts led_topics_;  // The topics of all members. It is empty unless this member is the leader.
  env::MonotonicTime heartbeat_at_;
  env::MonotonicTime count_at_;
};

}  // namespace dohle::cli
