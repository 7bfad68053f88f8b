// Holds the state that exists only while this broker leads a partition that has followers. It feeds the
// Replication state machine with the offsets of the log and the time, applies the resulting high watermark,
// and keeps the requests that wait for the followers.
//
// The object belongs to the partition's lane. It performs no I/O. The methods add the affected requests to
// `notifications`, and return the ISR change that the caller must send to the controller, if there is one.
// Each call needs a `notifications` object that holds no waiting requests yet. The scenarios in testdata/
// show its behaviour step by step.
#pragma once

#include "broker/replica/isr/replication_context.h"
#include "broker/replica/partition/first_batch_tracker.h"
#include "broker/replica/partition/local_log.h"

namespace dohle::replica {

class LeaderState {
 public:
  using Proposal = std::optional<Replication::Proposal>;

  // `self` is this broker. `local` and `context` must outlive the object. The caller must call
  // ApplyMetadata() before any other method.
  LeaderState(NodeId self, LocalLog& local, const ReplicationContext& context)
      : local_(local), context_(context), replication_(self, context.max_lag_ms) {}

  Replication& replication() { return replication_; }
  // Returns the argument that most methods of Replication need. The log must be present.
  LeaderView View() const;
  // These return the Produce requests that wait for the high watermark, the DeleteRecords requests that wait
  // for the low watermark, and the fetches of followers that wait for new records.
  CommitWaiters& commits() { return commits_; }
  CommitWaiters& deletions() { return deletions_; }
  FetchListeners& followers() { return followers_; }

  // See Replication::LowWatermark().
  Offset LowWatermark() const {
    return replication_.LowWatermark(local_.log().log_start_offset(), context_.broker_state);
  }
  // Returns true if a batch from an unknown producer must be rejected, because this broker has only recently
  // become the leader and an earlier batch of that producer may still arrive (see FirstBatchTracker).
  bool ShouldWaitForEarlierBatch(ProducerId producer);

  // Applies newer metadata in which this broker is still the leader, and counts a completed ISR change.
  void ApplyMetadata(const Leadership& leadership) { Count(replication_.ApplyMetadata(leadership, View())); }
  // Recomputes the high watermark. Records below `durable_end` are now as durable on this broker as the topic
  // requires. The default value reports no new records.
  void UpdateHighWatermark(Notifications& notifications, Offset durable_end = Offset(0));
  // Raises the high watermark to `offset` regardless of the followers.
  void Commit(Offset offset, Notifications& notifications);
  // Notifies the followers of an append.
  void OnAppend(const storage::AppendedRecords& result, Notifications& notifications);
  // Records a follower's fetch, and stores a resulting ISR change in `proposal`. Returns false, and does
  // nothing, if the fetch comes from a broker that is not a replica or that has restarted since.
  bool OnFetch(const FollowerFetch& fetch, Notifications& notifications, Proposal& proposal);
  // Implements Partition::CheckFollowers().
  Proposal CheckFollowers(Notifications& notifications);
  // Proposes to hand over the leadership if `failure` of an append shows that the disk is full or read-only.
  Proposal OnAppendFailure(const Status& failure);
  // Applies the controller's response to the proposal `id`. The caller must then call UpdateHighWatermark().
  Replication::Outcome OnIsrUpdateResult(uint64_t id, const IsrUpdateResult& result);
  // Fails all waiting Produce and DeleteRecords requests, and wakes the followers.
  void FailAllWaiters(Notifications& notifications);

 private:
  // Updates the metrics. Returns true if `outcome` is a change of the ISR.
  bool Count(Replication::Outcome outcome) const;
  void CompleteDeletions(Notifications& notifications);

  LocalLog& local_;
  const ReplicationContext& context_;
  const int64_t began_ms_ = context_.NowMs();
  Replication replication_;
  FirstBatchTracker first_batches_;
  CommitWaiters commits_;
  CommitWaiters deletions_;
  FetchListeners followers_;
};

}  // namespace dohle::replica
