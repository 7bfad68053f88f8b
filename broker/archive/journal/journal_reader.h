// Reads the journal from an object store, without writing to it. The journal consists of these objects:
//
//   journal/GROUP/SEQUENCE  A commit. The writer whose Create succeeds has won that sequence. The groups let a
//                           reader list only the newest commits.
//   checkpoints/SEQUENCE    The state after that commit. Only objects before a checkpoint are ever deleted.
//   bases/SEQUENCE          A checkpoint that is kept for restores (see window.h).
//
// Each of them is stored a second time with the suffix ".copy", and either copy suffices.
//
// The functions may run on any executor. They return the errors of the store and of journal_format.h.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/archive/journal/journal_format.h"
#include "lib/env/blocking_pool.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

inline constexpr std::string_view kCommitPrefix = "journal/";
inline constexpr std::string_view kCheckpointPrefix = "checkpoints/";
inline constexpr std::string_view kBasePrefix = "bases/";

// `prefix` is one of the constants above.
std::string JournalKey(std::string_view prefix, int64_t sequence, bool copy = false);

// Lists `directory`, which is one of the prefixes above or one group of commits, and returns the sequences of
// its objects that are below `end`. A sequence appears twice if both copies of the object exist. Keys that do
// not belong to the journal are ignored.
env::Task<StatusOr<std::multiset<int64_t>>> ListSequences(object_store::ObjectStore& store,
                                                          std::string_view directory,
                                                          int64_t end = kEndlessSequence);
inline int64_t Newest(const std::multiset<int64_t>& sequences) {
  return sequences.empty() ? -1 : *sequences.rbegin();
}

// Returns whether an object is missing, damaged or encrypted with an unknown key, so that a retry cannot help.
inline bool IsUnreadable(const Status& status) {
  return absl::IsDataLoss(status) || absl::IsUnauthenticated(status);
}

struct JournalObject {
  CommitHeader header;
  std::string bytes;
};

// These functions download an object of the journal and verify its checksum. They return kDataLoss if the
// object is missing or damaged. They return kUnavailable if repeated downloads are damaged in different ways,
// because the fault may then lie in the transfer.
env::Task<StatusOr<JournalObject>> ReadJournalObject(object_store::ObjectStore& store, std::string key);
env::Task<StatusOr<JournalObject>> ReadEitherCopy(object_store::ObjectStore& store, std::string_view prefix,
                                                  int64_t sequence);

// Returns the kDataLoss error for a chunk or a pack whose upload began after the last commit of the journal.
Status NewerObjectError(std::string_view key);

struct LoadedJournal {
  JournalState state;  // Its sequence is -1 if the store has no journal.
  // Some of the commits that have led to `state`, ending with the last one.
  std::vector<JournalObject> last_commits;
  // An error if the journal is damaged. `state` is then the last state that the replay could reach.
  Status damage;
};

// The following functions decode in `pool` unless that is null.

// Reads one checkpoint or base.
env::Task<StatusOr<JournalState>> ReadState(object_store::ObjectStore& store, env::BlockingPool* pool,
                                            std::string_view prefix, int64_t sequence);
// Loads the state of the journal after the commit `sequence`, which must be among those kept for restores.
env::Task<StatusOr<LoadedJournal>> LoadJournalAt(object_store::ObjectStore& store, env::BlockingPool* pool,
                                                 int64_t sequence);
// Like LoadJournalAt(), but the replay begins at a base (a snapshot that is kept for restores), even if a
// newer checkpoint exists.
env::Task<StatusOr<LoadedJournal>> LoadJournalFromBase(object_store::ObjectStore& store,
                                                       env::BlockingPool* pool, int64_t sequence);
// Loads the newest state of the journal. If it meets damage, it returns the last state that it could reach,
// and sets LoadedJournal::damage. `known` is a state that the caller has loaded earlier, or an empty state.
// The replay continues from `known`, unless the store has a newer checkpoint.
env::Task<StatusOr<LoadedJournal>> SalvageJournal(object_store::ObjectStore& store, env::BlockingPool* pool,
                                                  JournalState known);
// Like SalvageJournal(), but returns any damage as an error.
env::Task<StatusOr<LoadedJournal>> LoadJournal(object_store::ObjectStore& store, env::BlockingPool* pool);
// Returns only the catalog of LoadJournal().
env::Task<StatusOr<Catalog>> ReadCatalog(object_store::ObjectStore& store);

}  // namespace dohle::archive
