// Tracks whether the local replica of a partition leads or follows, and performs the transitions between
// these roles. It creates the LeaderState when this broker becomes a leader with followers, and discards it
// when that ends. The pair of leader epoch and partition epoch never decreases.
//
// The object belongs to the partition's lane. Only node_id(), context() and has_followers() are thread-safe.
#pragma once

#include "broker/replica/partition/leader_state.h"

namespace dohle::replica {

class ReplicaRole {
 public:
  // `node_id` is this broker. `local` and `context` must outlive the object.
  ReplicaRole(NodeId node_id, LocalLog& local, const ReplicationContext& context)
      : node_id_(node_id), local_(local), context_(context) {}

  NodeId node_id() const { return node_id_; }
  const ReplicationContext& context() const { return context_; }
  // Returns true if the latest metadata makes this broker the leader of a partition with other replicas.
  bool has_followers() const { return has_followers_.load(std::memory_order_relaxed); }

  const Leadership& leadership() const { return leadership_; }
  // A replica whose log is not usable neither leads nor follows.
  bool leads() const { return local_.usable() && leadership_.leader == node_id_; }
  bool follows(LeaderEpoch leader_epoch) const {
    return local_.usable() && !leads() && leadership_.leader != kNoNode &&
           leadership_.leader_epoch == leader_epoch;
  }
  // Returns true if this broker has been the leader without interruption since `epoch`.
  bool led_since(LeaderEpoch epoch) const { return leads() && leading_since_ <= epoch; }
  // Returns the leader's state, or null unless this broker leads and has followers. The pointer is valid
  // until the caller leaves the lane.
  LeaderState* leader_state() const { return local_.usable() ? leader_.get() : nullptr; }
  // Returns true if the controller has reported a newer leader epoch, although the local metadata still names
  // this broker as the leader.
  bool deposed() const { return leader_ != nullptr && leader_->replication().deposed(); }
  // Returns true if another replica may have been the leader before, and may have received batches that this
  // one lacks.
  bool took_over() const { return leader_ != nullptr && leadership_.leader_epoch > LeaderEpoch(0); }
  // Returns true if the high watermark of a new leader has not reached the start of its leadership.
  bool high_watermark_lags() const { return leader_ != nullptr && local_.high_watermark() < epoch_start_; }
  // Returns true if this broker became the leader although its compacted log was outdated. The log then ended
  // below tombstones or markers that the previous leader had already removed. Such an election is unclean, so
  // the missed tombstones are given up like all other records that the log lacks.
  bool elected_outdated() const {
    return leads() && outdated_generation_ == local_.log().compaction().generation;
  }

  // Returns OK if the partition accepts an append now, and otherwise the reason (see partition.h).
  Status CheckAppend(bool acks_all) const;
  // Returns the result for an append that the high watermark has passed. It is NOT_ENOUGH_REPLICAS_AFTER_APPEND if
  // fewer replicas than min.insync.replicas are in sync, and OK otherwise. This broker must lead.
  Status CheckCommitted() const;

  // Implements Partition::SetLeadership(). The caller must discard `notifications` after an error.
  StatusOr<LeadershipChange> Apply(Leadership leadership, Notifications& notifications);
  // Applies the controller's response to the proposal `id`. leader_state() must not be null.
  Replication::Outcome OnIsrUpdateResult(uint64_t id, const IsrUpdateResult& result,
                                         Notifications& notifications);
  // Records that the records below `end` are as durable on this broker as the topic requires, and recomputes
  // the high watermark. This broker must lead.
  void UpdateDurableEnd(Offset end, Notifications& notifications);
  // Call this after the log was synced. On a leader, it advances the high watermark as far as the durable
  // records allow. It does nothing on a follower.
  void OnSynced(Notifications& notifications);
  // While `resigning` is true, CheckAppend() fails. A new leader epoch resets it.
  void set_resigning(bool resigning) { resigning_ = resigning; }
  // Wakes all waiting fetches, and fails all other waiting requests.
  void FailAllWaiters(Notifications& notifications);

  // Returns true if the log is usable and may serve a query. If `only_from_leader` is true, this broker must
  // also be the leader and must not be deposed(), because a deposed leader lacks the records and markers of
  // its successor.
  bool MayQueryLog(bool only_from_leader) const {
    return only_from_leader ? leads() && !deposed() : local_.usable();
  }

 private:
  void TakeRole(Leadership leadership, Notifications& notifications);
  // Returns the offset below which the records are as durable on this broker as flush.messages requires.
  Offset DurableEnd() const;

  const NodeId node_id_;
  LocalLog& local_;
  const ReplicationContext& context_;
  std::atomic<bool> has_followers_{false};  // True if `leader_` is set.
  Leadership leadership_;
  // The epoch in which the current leadership of this broker began. It is valid while this broker leads.
  LeaderEpoch leading_since_ = kNoLeaderEpoch;
  Offset epoch_start_{0};  // The log end offset when this broker became the leader.
  // The log's CompactionState::generation when elected_outdated() became true, or -1.
  int64_t outdated_generation_ = -1;
  std::unique_ptr<LeaderState> leader_;
  bool copying_ = false;  // The value of LeadershipChange::copies for the current leader epoch.
  bool resigning_ = false;
};

}  // namespace dohle::replica
