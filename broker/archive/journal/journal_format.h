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
  // `id` is a random number, and `previous_id` is the id of the preceding commit. A reader checks this chain,
  // so that it never combines commits from two different histories of the journal.
  uint64_t id = 0;
  uint64_t previous_id = 0;
  // The remaining fields describe the writer.
  std::string cluster_id;
  std::string owner;
  LeaderEpoch controller_epoch{0};
  Offset metadata_offset{0};  // The end of the committed metadata.
  int64_t time_ms = 0;
  // The age of the archive, which is the total time for which controllers have been writing it. It is
  // measured with their monotonic clocks, so it does not advance while the cluster is stopped.
  int64_t age_ms = 0;
  // The value of `age_ms` at which a restore point in this commit expires. If the backup is disabled, the
  // controller copies this field from the previous commit.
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
  // The topics that were created or deleted between the previous restore point and `point`.
  std::vector<TopicLife> topic_lives;
  // If true, the state after this commit is to be stored as a base, which is a snapshot for restores (see
  // window.h).
  bool is_base = false;
  // If set, the restore points up to the base with this sequence expire. The value kEndlessSequence expires
  // all restore points, and also removes the backups of all partitions from the catalog.
  std::optional<int64_t> window_start;
  // This is set if a cluster restore resets the catalog to an earlier restore point. The commit then replaces
  // all archived logs and backups with those of `reset_catalog`, and clears JournalState::stray_topics before
  // it adds `stray_topics`.
  std::optional<CatalogReset> reset;
  Catalog reset_catalog;
  Findings findings;
  std::vector<SpanDamage> span_damage;  // Each entry replaces what is known about its span.
};

// The result of all commits up to `last`.
struct JournalState {
  CommitHeader last;
  Catalog catalog;
  // The archived topics that are missing from the cluster's metadata because a recovery or a restore has
  // rolled the metadata back. No user has deleted these topics, so their archived logs are kept.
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
// Applies `object` to `state`, and returns the new state. `object` is either the commit that follows `state`,
// or any checkpoint, which replaces the state. A caller that replays many commits can avoid copies by passing
// the same `own` to each call. It must then not keep any earlier state, because the calls modify the backups
// in place.
StatusOr<JournalState> Replay(JournalState state, std::string_view object, OwnBackups* own = nullptr);

}  // namespace dohle::archive
