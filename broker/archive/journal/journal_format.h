// The format of the journal's objects. A commit holds the changes since the previous commit, and a checkpoint
// holds the whole state after a commit. Both consist of these parts:
//
//   the format version, whether the object is a checkpoint, a CommitHeader,
//   any number of records, each of which starts with its type and its version,
//   the CRC-32C of all preceding bytes.
//
// A reader never skips a record that it does not know. The functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/archive/catalog/backup_change.h"
#include "broker/archive/catalog/catalog.h"
#include "broker/archive/catalog/stored_objects.h"
#include "broker/archive/journal/window.h"

namespace dohle::archive {

struct CommitHeader {
  Uuid archive_id;
  int64_t sequence = -1;  // The first commit has the sequence 0.
  // These random numbers link the commits, so that commits of different histories cannot be combined.
  uint64_t id = 0;
  uint64_t previous_id = 0;
  // The remaining fields describe the writer.
  std::string cluster_id;
  std::string owner;
  LeaderEpoch controller_epoch{0};
  Offset metadata_offset{0};  // The end of the committed metadata.
  int64_t time_ms = 0;
  // The time for which controllers have written this archive, according to their monotonic clocks.
  int64_t age_ms = 0;
  // The age at which a point of this commit expires. A controller without a backup repeats the previous value.
  int64_t expiry_age_ms = 0;
};

struct JournalCommit {
  CommitHeader header;
  std::vector<LogChange> changes;
  std::vector<TopicId> removed_topics;
  std::vector<TopicId> stray_topics;  // They are added to JournalState::stray_topics.
  std::vector<BackupChange> backups;
  std::vector<PartitionId> lost_backups;  // They are removed after `backups` have been applied.
  std::optional<RestorePoint> point;
  std::vector<TopicLife> topic_lives;   // The topics that `point` has gained or lost.
  bool is_base = false;                 // If it is true, a new span of the window follows this commit.
  std::optional<int64_t> window_start;  // kEndlessSequence also removes all backups.
  // A reset replaces all logs and backups with those of `reset_catalog`, and forgets the earlier stray topics.
  std::optional<CatalogReset> reset;
  Catalog reset_catalog;
  Findings findings;
  std::vector<SpanDamage> span_damage;  // Each entry replaces what is known about its span.
};

// The result of all commits up to `last`.
struct JournalState {
  CommitHeader last;
  Catalog catalog;
  // The topics that the metadata has lost in a recovery or a restore. They were not deleted, so their logs
  // are kept.
  std::set<TopicId> stray_topics;
  Window window;
};

std::string EncodeCommit(const JournalCommit& commit);
// Returns kResourceExhausted if the checkpoint would exceed 2 GiB.
StatusOr<std::string> EncodeCheckpoint(const JournalState& state);

// The following functions accept any bytes. They return kDataLoss for a damaged object, and kUnimplemented
// for one that a newer version has written.

// Verifies the checksum of a commit or a checkpoint, and returns its header.
StatusOr<CommitHeader> DecodeCommitHeader(std::string_view object);
// Returns the point of a commit, which must have one.
StatusOr<RestorePoint> DecodePoint(std::string_view object);
// Returns the state after `object`, which is any checkpoint or the commit that follows `state`. A caller
// that replays many commits passes the same `own` each time, and keeps no earlier state.
StatusOr<JournalState> Replay(JournalState state, std::string_view object, OwnBackups* own = nullptr);

}  // namespace dohle::archive
