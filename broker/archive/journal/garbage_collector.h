// Deletes the chunks that the catalog does not name, and the commits and checkpoints before the last
// checkpoint. An object is deleted once listings have shown it to be garbage for the whole delay. An upload
// only appears in a listing when it is complete, so its duration does not matter.
//
// A Delete can take effect at any later time, so the chunk must never be committed afterwards. The collector
// remembers its own deletions, and refuses all chunks that are old enough for a predecessor to have deleted
// them.
//
// The object lives for one term of a controller, and belongs to the executor of its JournalWriter.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "broker/archive/journal/journal_rules.h"
#include "broker/archive/journal/journal_writer.h"
#include "lib/env/clock.h"

namespace dohle::archive {

class GarbageCollector {
 public:
  // Returns whether objects may be deleted now. The argument is null, unless the object is a chunk that would
  // extend the partition's archived log, and that a lost commit may therefore have named.
  using MayDelete = std::function<bool(const PartitionId*)>;

  // The last commit of `writer` must be its takeover. The references must outlive this object.
  GarbageCollector(const JournalOptions& options, object_store::ObjectStore& store, JournalWriter& writer,
                   const env::Clock& clock, MayDelete may_delete);

  // Returns kAborted if the chunk may have been deleted. The caller must stage its commit without suspending.
  Status Admit(const PartitionId& partition, const Chunk& chunk);
  // Returns whether no upload can be admitted until another commit has raised the sequence.
  bool needs_commit() const { return min_sequence_ > writer_.state().last.sequence; }

  // Returns when the next pass is due. Passes are rare while the archive does not change.
  env::MonotonicTime next_pass() const;
  // Lists the bucket, and deletes the garbage that is old enough. A failed read ends the pass before any
  // deletion. Returns kDataLoss if a chunk proves that the journal has lost commits.
  env::Task<Status> RunPass();

 private:
  env::Task<Status> FindGarbage();
  void NoteGarbage(const std::string& key);
  // Returns whether the object is to be deleted now. If so, Admit() refuses it from then on.
  bool Condemn(const std::string& key);
  // Deletes the object if it is due, unless `result` already holds an error.
  env::Task<void> DeleteIfDue(std::string key, Status* result);

  const JournalOptions& options_;
  object_store::ObjectStore& store_;
  JournalWriter& writer_;
  const env::Clock& clock_;
  const MayDelete may_delete_;
  std::map<std::string, env::MonotonicTime> garbage_since_;
  std::set<std::pair<int64_t, uint64_t>> condemned_;  // The sequences and nonces of recently deleted chunks.
  int64_t min_sequence_;  // Any chunk with a lower sequence may have been deleted.
  env::MonotonicTime last_pass_;
  int64_t last_pass_checkpoint_ = -1;
  size_t listed_chunks_ = 0;
};

}  // namespace dohle::archive
