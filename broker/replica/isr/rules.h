// Defines a switch for each rule that makes replication safe, so that tests can prove that every rule is
// needed (see broker/startup/safety_rules.h). No simulation detects the lack of give_up_lost_segments yet.
// Only tests turn a rule off, through ReplicationContext::rules.
#pragma once

namespace dohle::replica {

struct ReplicationRules {
  // The high watermark waits for every in-sync replica.
  bool high_watermark_waits = true;
  // Consumers read only committed records.
  bool read_below_high_watermark = true;
  // A follower's records that diverge from the leader's log are truncated (KIP-320).
  bool find_divergence = true;
  // Nothing is committed while fewer replicas than min.insync.replicas are in sync.
  bool min_in_sync_replicas = true;
  // A replica joins the ISR only if it has all committed records.
  bool join_caught_up = true;
  // A fetch from before a broker's restart is no evidence of the records that it has now (KIP-903).
  bool check_broker_epochs = true;
  // Duplicates and gaps in the sequence numbers of idempotent producers are detected (KIP-98).
  bool check_sequences = true;
  // An append is acknowledged only after the flush that flush.messages requires.
  bool flush_before_response = true;
  // The first batch of a transaction is appended only if the coordinator confirms that the partition belongs
  // to the transaction (KIP-890).
  bool verify_transactions = true;
  // A verified batch is rejected if a marker has ended its transaction since the verification (KIP-890).
  bool check_verification_guard = true;
  // A transaction that has no marker is aborted before a later epoch of its producer begins the next one.
  bool abort_unmarked_transactions = true;
  // Consumers with read_committed read only below the last stable offset.
  bool read_below_last_stable_offset = true;
  // Consumers with read_committed receive the list of aborted transactions.
  bool list_aborted_transactions = true;
  // A follower that may have missed a tombstone or a transaction marker rebuilds its log from the leader.
  bool rebuild_stale_followers = true;
  // A follower that is catching up syncs its log before it joins the ISR.
  bool sync_before_joining = true;
  // The replicas that a reassignment is still adding do not raise the effective min.insync.replicas.
  bool ignore_new_replicas = true;
  // A leader gives up a corrupt batch of which no replica has a copy.
  bool give_up_corrupt_batches = true;
  // A leader gives up a missing segment of which no replica has a copy.
  bool give_up_lost_segments = true;
  // A broker reports the losses that it has found to the controller.
  bool report_found_losses = true;

  // The remaining rules keep the order of keys while a topic grows (lib/kafka/key_order.h).
  // A broker does not describe a topic whose growth is being prepared, so no client sees its count fall.
  bool hide_prepared_growths = true;
  // A child makes its producers wait until its parent has a barrier.
  bool close_children = true;
  // A broker ends the connections of a grown topic's clients, which makes them refresh their metadata.
  bool refresh_clients = true;
  // A barrier is the log's end when the parent stops accepting moved keys, and not when the switch begins.
  bool barrier_covers_moved_keys = true;
  // A parent refuses the keys that have moved, if its topic asks for that.
  bool refuse_late_records = true;
};

}  // namespace dohle::replica
