// The safety rules that a test can disable. The product marks each place where a rule applies with DOHLE_RULE(name) of
// lib/base/rule.h, and always runs with all rules.
//
// tests/tidy/run requires that production code uses each rule, and that a test disables it. Add a rule only to prove
// that a simulation or a model detects its absence. If an ordinary unit test covers the behaviour, it needs no entry.

// --- The metadata quorum

// A vote is written to disk before it is granted.
DOHLE_DEFINE_RULE(persist_votes)
// A voter rejects a candidate whose log is behind its own log.
DOHLE_DEFINE_RULE(log_up_to_date)
// The leader counts replicas only to commit records of its own epoch.
DOHLE_DEFINE_RULE(commit_own_epoch)
// A voter votes for at most one candidate in each epoch.
DOHLE_DEFINE_RULE(one_vote_per_epoch)
// Elections and commits need more than half of the voters. Without the rule, half of them are enough.
DOHLE_DEFINE_RULE(majority)
// A voter that votes in a newer epoch stops following the leader of an older epoch.
DOHLE_DEFINE_RULE(leave_older_epoch)
// A change of the voter set must be committed before the next one starts.
DOHLE_DEFINE_RULE(one_change_at_a_time)
// The leader counts its own copy of a record only after it has flushed the record.
DOHLE_DEFINE_RULE(count_own_flushed_only)

// --- The controller

// Only replicas in the ISR or the ELR are elected. If there is none, the partition has no leader.
DOHLE_DEFINE_RULE(elect_in_sync)
// A broker that shut down uncleanly is removed from the eligible leader replicas (KIP-966).
DOHLE_DEFINE_RULE(unclean_shutdown_clears_elr)
// A broker with a stale broker epoch can neither send requests to the controller nor join an ISR. A leader
// takes a fetch from before a broker's restart as no evidence of the records that the broker has now
// (KIP-903).
DOHLE_DEFINE_RULE(check_broker_epochs)
// An election that may lose committed records adds a loss to the metadata.
DOHLE_DEFINE_RULE(record_election_losses)

// --- Replicas

// The high watermark waits for every in-sync replica.
DOHLE_DEFINE_RULE(high_watermark_waits)
// Consumers read only committed records.
DOHLE_DEFINE_RULE(read_below_high_watermark)
// A follower's records that diverge from the leader's log are truncated (KIP-320).
DOHLE_DEFINE_RULE(find_divergence)
// Nothing is committed while fewer replicas than min.insync.replicas are in sync.
DOHLE_DEFINE_RULE(min_in_sync_replicas)
// A replica joins the ISR only if it has all committed records.
DOHLE_DEFINE_RULE(join_caught_up)
// Duplicates and gaps in the sequence numbers of idempotent producers are detected (KIP-98).
DOHLE_DEFINE_RULE(check_sequences)
// An append is acknowledged only after the flush that flush.messages requires.
DOHLE_DEFINE_RULE(flush_before_response)
// The first batch of a transaction is appended only if the coordinator confirms that the partition belongs to
// the transaction (KIP-890).
DOHLE_DEFINE_RULE(verify_transactions)
// A verified batch is rejected if a marker has ended its transaction since the verification (KIP-890).
DOHLE_DEFINE_RULE(check_verification_guard)
// A transaction that has no marker is aborted before a later epoch of its producer begins the next one.
DOHLE_DEFINE_RULE(abort_unmarked_transactions)
// Consumers with read_committed read only below the last stable offset.
DOHLE_DEFINE_RULE(read_below_last_stable_offset)
// Consumers with read_committed receive the list of aborted transactions.
DOHLE_DEFINE_RULE(list_aborted_transactions)
// A follower that may have missed a tombstone or a transaction marker rebuilds its log from the leader.
DOHLE_DEFINE_RULE(rebuild_stale_followers)
// A follower that is catching up syncs its log before it joins the ISR.
DOHLE_DEFINE_RULE(sync_before_joining)
// The replicas that a reassignment is still adding do not raise the effective min.insync.replicas.
DOHLE_DEFINE_RULE(ignore_new_replicas)
// A leader gives up a corrupt batch of which no replica has a copy.
DOHLE_DEFINE_RULE(give_up_corrupt_batches)
// A broker reports the losses that it has found to the controller.
DOHLE_DEFINE_RULE(report_found_losses)

// --- Transactions

// The transaction coordinator rejects a request with an older producer epoch than the stored one (KIP-98).
DOHLE_DEFINE_RULE(fence_old_epochs)
// The transaction coordinator sends a marker again until the partition's leader has acknowledged it.
DOHLE_DEFINE_RULE(retry_markers)
// A new transaction coordinator sends the markers of the transactions that were decided but not completed.
DOHLE_DEFINE_RULE(resend_markers_after_load)
// The transaction coordinator aborts a transaction that is open for longer than its timeout.
DOHLE_DEFINE_RULE(abort_on_timeout)
// OffsetFetch with RequireStable returns no offset while a transaction may still change it (KIP-447).
DOHLE_DEFINE_RULE(require_stable_offsets)
// A new group coordinator keeps the offsets of the transactions that have no marker yet.
DOHLE_DEFINE_RULE(load_pending_offsets)

// --- Consumer groups

// A member receives a partition only when no other member owns it.
DOHLE_DEFINE_RULE(wait_for_revocation)
// A commit needs a known member and a valid member epoch.
DOHLE_DEFINE_RULE(validate_commits)
// The session timer removes a silent member.
DOHLE_DEFINE_RULE(expire_sessions)
// The rebalance timer removes a member that does not revoke.
DOHLE_DEFINE_RULE(expire_revocations)
// A changed metadata hash raises the group epoch.
DOHLE_DEFINE_RULE(notice_topic_changes)

// --- Share groups

// A record that is released below the delivery limit becomes available again. Otherwise it is lost.
DOHLE_DEFINE_RULE(keep_unfinished_records)
// An acquired record is not given to another member. Otherwise two members hold it at once.
DOHLE_DEFINE_RULE(lock_acquired_records)
// An acknowledgement is confirmed only after it was stored. Otherwise the next leader delivers the record
// again.
DOHLE_DEFINE_RULE(store_before_confirming)
// The result of share.auto.offset.reset is stored before any delivery. Otherwise the next leader skips
// records.
DOHLE_DEFINE_RULE(persist_start_offset)
// A leader checks the stored progress against its leader epochs. Otherwise it skips records that reuse lost
// offsets.
DOHLE_DEFINE_RULE(check_progress)

// --- The order of keys while a topic grows (lib/kafka/key_order.h)

// A broker does not describe a topic whose growth is being prepared, so no client sees its count fall.
DOHLE_DEFINE_RULE(hide_prepared_growths)
// A child makes its producers wait until its parent has a barrier.
DOHLE_DEFINE_RULE(close_children)
// A broker ends the connections of a grown topic's clients, which makes them refresh their metadata.
DOHLE_DEFINE_RULE(refresh_clients)
// A barrier is the log's end when the parent stops accepting moved keys, and not when the switch begins.
DOHLE_DEFINE_RULE(barrier_covers_moved_keys)
// A parent refuses the keys that have moved, if its topic asks for that.
DOHLE_DEFINE_RULE(refuse_late_records)
// A consumer group or a classic group gets a child only after it has finished the parent.
DOHLE_DEFINE_RULE(withhold_children)
// A growth that was not announced to a consumer group or a classic group adds start offsets too.
DOHLE_DEFINE_RULE(start_children_at_zero)

// --- Tiered storage and backups

// A local record is dropped only after the catalog names its upload, and the replica has verified that
// object.
DOHLE_DEFINE_RULE(drop_only_committed)
// A chunk ends at or below the last stable offset.
DOHLE_DEFINE_RULE(upload_only_stable)
// A leader removes archived records that contradict its leader epochs.
DOHLE_DEFINE_RULE(truncate_diverged)
// Downloaded bytes are compared with their checksums.
DOHLE_DEFINE_RULE(verify_downloads)
// A move gives up local records only after the chunks that replace them have been verified.
DOHLE_DEFINE_RULE(verify_before_move)
// A replica verifies a chunk right before it drops the local segment.
DOHLE_DEFINE_RULE(verify_before_drop)
// A replica that has the records of an unusable chunk uploads them again.
DOHLE_DEFINE_RULE(replace_unusable_chunks)
// The catalog lists unusable objects, and no point that needs one is complete.
DOHLE_DEFINE_RULE(record_unusable_objects)
// A point is complete only if a readable base and readable commits lead to it. See Window::CanReplay().
DOHLE_DEFINE_RULE(complete_only_replayable)
// An uncleanly elected leader of a tiered topic continues at the end of its archive.
DOHLE_DEFINE_RULE(refill_from_archive)
// An uncleanly elected leader continues at the end of its backup.
DOHLE_DEFINE_RULE(refill_from_backup)
// A commit that met an error or a conflict counts only once it is read back.
DOHLE_DEFINE_RULE(read_back_doubtful_commit)
// A chunk that garbage collection may have deleted is never committed.
DOHLE_DEFINE_RULE(refuse_collected_chunks)
// Objects that no commit names are eventually deleted.
DOHLE_DEFINE_RULE(collect_orphans)
// The coordinators are paused while the logs are sampled for a restore point.
DOHLE_DEFINE_RULE(pause_coordinators)
// An archive is left alone while it is longer than a log that is being restored.
DOHLE_DEFINE_RULE(tiering_waits_for_restore)
// A restore writes a marker for each open transaction.
DOHLE_DEFINE_RULE(restore_ends_transactions)
// A restore commits the transactions of RestorePoint::committing.
DOHLE_DEFINE_RULE(restore_commits_decided)
// No imported offset of a group exceeds the restored records.
DOHLE_DEFINE_RULE(restore_clamps_offsets)
// A leader's sample counts only if its high watermark has reached its epoch.
DOHLE_DEFINE_RULE(sample_only_settled)
// Compacted records enter a backup only as a snapshot of the whole prefix.
DOHLE_DEFINE_RULE(backup_only_dense)
// A snapshot counts only in a backup that reaches its high watermark.
DOHLE_DEFINE_RULE(snapshot_waits_for_cut)
// A leader removes the extents that contradict its leader epochs.
DOHLE_DEFINE_RULE(truncate_diverged_backup)
// The log cleaner waits for the backup. This rule only saves uploads, and every restore must be correct
// without it.
DOHLE_DEFINE_RULE(cleaner_waits_for_backup)
// A point does not cover a partition whose change was refused.
DOHLE_DEFINE_RULE(refused_backup_is_stale)
// A point does not cover a backup whose chunks have been removed.
DOHLE_DEFINE_RULE(uncovered_backup_is_stale)
// An object stays while any state in the window may name it.
DOHLE_DEFINE_RULE(collect_outside_window)
// The last complete point does not expire.
DOHLE_DEFINE_RULE(window_keeps_last_complete)
// The source of a running restore does not expire.
DOHLE_DEFINE_RULE(window_keeps_held_points)
// The source of a reset expires only together with that reset.
DOHLE_DEFINE_RULE(window_keeps_reset_source)
// A reset removes the chunks above BackupLog::chunks_end.
DOHLE_DEFINE_RULE(reset_cuts_chunks)

// --- The operator

// A finalizer keeps a deleted claim until its data is safe.
DOHLE_DEFINE_RULE(claim_finalizers)
// The only node of a Cluster that has served founds no new quorum.
DOHLE_DEFINE_RULE(never_start_empty)
// The status shows the unacknowledged losses.
DOHLE_DEFINE_RULE(show_losses)
// The status names the throttles of other tools that slow a copy down.
DOHLE_DEFINE_RULE(name_foreign_throttles)
// A topic that a Kafka Streams application reads grows only with an approval.
DOHLE_DEFINE_RULE(review_growth)
// A serving broker restarts only if its partitions have enough other in-sync replicas. The controller's restart permit
// checks that again.
DOHLE_DEFINE_RULE(restart_waits_for_replicas)
// The volumes of a fenced broker stay until the other replicas have confirmed that they have flushed their logs.
DOHLE_DEFINE_RULE(await_flush_of_peers)
