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
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/archive/catalog/catalog.h"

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
};

struct JournalCommit {
  CommitHeader header;
  std::vector<LogChange> changes;
  std::vector<TopicId> removed_topics;
  std::vector<TopicId> stray_topics;  // They are added to JournalState::stray_topics.
};

// The result of all commits up to `last`.
struct JournalState {
  CommitHeader last;
  Catalog catalog;
  // The topics that the metadata has lost in a recovery or a restore. They were not deleted, so their logs
  // are kept.
  std::set<TopicId> stray_topics;
};

std::string EncodeCommit(const JournalCommit& commit);
// Returns kResourceExhausted if the checkpoint would exceed 2 GiB.
StatusOr<std::string> EncodeCheckpoint(const JournalState& state);

// The following functions accept any bytes. They return kDataLoss for a damaged object, and kUnimplemented
// for one that a newer version has written.

// Verifies the checksum of a commit or a checkpoint, and returns its header.
StatusOr<CommitHeader> DecodeCommitHeader(std::string_view object);
// Returns the state after `object`, which is any checkpoint or the commit that follows `state`.
StatusOr<JournalState> Replay(JournalState state, std::string_view object);

}  // namespace dohle::archive
