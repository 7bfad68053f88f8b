// The switches for the rules that protect archived records. The product always runs with all rules enabled.
// The simulation disables one at a time, to prove that it detects the resulting fault.
#pragma once

namespace dohle::archive {

struct ArchiveRules {
  // A local record is dropped only after the catalog names its upload, and the replica has verified that object.
  bool drop_only_committed = true;
  bool upload_only_stable = true;  // A chunk ends at or below the last stable offset.
  bool truncate_diverged = true;   // A leader removes archived records that contradict its leader epochs.
  bool verify_downloads = true;    // Downloaded bytes are compared with their checksums.
  // A move gives up local records only after the chunks that replace them have been verified.
  bool verify_before_move = true;
  bool verify_before_drop = true;  // A replica verifies a chunk right before it drops the local segment.
  // A replica that has the records of an unusable chunk uploads them again.
  bool replace_unusable_chunks = true;
  // The catalog lists unusable objects, and no point that needs one is complete.
  bool record_unusable_objects = true;
  // A point is complete only if a readable base and readable commits lead to it. See Window::CanReplay().
  bool complete_only_replayable = true;
  // An uncleanly elected leader of a tiered topic continues at the end of its archive.
  bool refill_from_archive = true;
  bool refill_from_backup = true;  // An uncleanly elected leader continues at the end of its backup.
  // A commit that met an error or a conflict counts only once it is read back.
  bool read_back_doubtful_commit = true;
  bool refuse_collected_chunks =
      true;                     // A chunk that garbage collection may have deleted is never committed.
  bool collect_orphans = true;  // Objects that no commit names are eventually deleted.
  // The coordinators are paused while the logs are sampled for a restore point.
  bool pause_coordinators = true;
  // An archive is left alone while it is longer than a log that is being restored.
  bool tiering_waits_for_restore = true;
  bool restore_ends_transactions = true;  // A restore writes a marker for each open transaction.
  bool restore_commits_decided = true;    // It commits the transactions of RestorePoint::committing.
  bool restore_clamps_offsets = true;     // No imported offset of a group exceeds the restored records.
  // A leader's sample counts only if its high watermark has reached its epoch.
  bool sample_only_settled = true;
  bool backup_only_dense = true;  // Compacted records enter a backup only as a snapshot of the whole prefix.
  bool snapshot_waits_for_cut = true;  // A snapshot counts only in a backup that reaches its high watermark.
  bool truncate_diverged_backup = true;  // A leader removes the extents that contradict its leader epochs.
  // This switch only saves uploads. Every restore must be correct without it.
  bool cleaner_waits_for_backup = true;
  bool refused_backup_is_stale = true;     // A point does not cover a partition whose change was refused.
  bool uncovered_backup_is_stale = true;   // Nor does it cover a backup whose chunks have been removed.
  bool collect_outside_window = true;      // An object stays while any state in the window may name it.
  bool window_keeps_last_complete = true;  // The last complete point does not expire.
  bool window_keeps_held_points = true;    // The source of a running restore does not expire.
  bool window_keeps_reset_source = true;   // The source of a reset expires only together with that reset.
  bool reset_cuts_chunks = true;           // A reset removes the chunks above BackupLog::chunks_end.
};

}  // namespace dohle::archive
