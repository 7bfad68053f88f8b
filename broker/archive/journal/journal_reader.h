// Reads the journal from an object store, without writing to it. The journal consists of these objects:
//
//   journal/SEQUENCE       A commit. The writer whose Create succeeds has won that sequence.
//   checkpoints/SEQUENCE   The state after that commit. Only objects before a checkpoint are ever deleted.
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

// `prefix` is one of the two constants above.
std::string JournalKey(std::string_view prefix, int64_t sequence, bool copy = false);

// Returns the sequences of the objects below `prefix`, once for each copy. Other keys are ignored.
env::Task<StatusOr<std::multiset<int64_t>>> ListSequences(object_store::ObjectStore& store,
                                                          std::string_view prefix);
inline int64_t Newest(const std::multiset<int64_t>& sequences) {
  return sequences.empty() ? -1 : *sequences.rbegin();
}

struct JournalObject {
  CommitHeader header;
  std::string bytes;
};

// These functions return an object whose checksum is correct, and kDataLoss if it is missing or damaged.
env::Task<StatusOr<JournalObject>> ReadJournalObject(object_store::ObjectStore& store, std::string key);
env::Task<StatusOr<JournalObject>> ReadEitherCopy(object_store::ObjectStore& store, std::string_view prefix,
                                                  int64_t sequence);

struct LoadedJournal {
  JournalState state;  // Its sequence is -1 if the store has no journal.
  // Some of the commits that have led to `state`, ending with the last one.
  std::vector<JournalObject> last_commits;
};

// Replays the journal from its newest readable checkpoint, which it decodes in `pool` unless that is null.
// Returns kDataLoss unless it reaches the highest sequence of any commit or checkpoint.
env::Task<StatusOr<LoadedJournal>> LoadJournal(object_store::ObjectStore& store, env::BlockingPool* pool);
// Returns only the catalog of LoadJournal().
env::Task<StatusOr<Catalog>> ReadCatalog(object_store::ObjectStore& store);

}  // namespace dohle::archive
