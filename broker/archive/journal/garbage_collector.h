// Deletes the chunks and packs that neither the catalog nor a state in the window names, and the journal's objects
// before the last checkpoint and before the window. An object is deleted once listings have shown it to be garbage for
// the whole delay. An upload only appears in a listing when it is complete, so its duration does not matter.
//
// A Delete can take effect at any later time, so the object must never be committed afterwards. The collector
// remembers its own deletions, and refuses all uploads that are old enough for a predecessor to have deleted
// them.
//
// The object lives for one term of a controller, and belongs to the executor of its JournalWriter.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "broker/archive/journal/journal_rules.h"
#include "broker/archive/journal/journal_writer.h"
#include "lib/env/env.h"

namespace dohle::archive {

class GarbageCollector {
 public:
  // Returns whether objects may be deleted now. The argument is null, unless the object is a chunk that would
  // extend the partition's archived log, and that a lost commit may therefore have named.
  using MayDelete = std::function<bool(const PartitionId*)>;

  // The last commit of `writer` must be its takeover. The references must outlive this object.
  GarbageCollector(const JournalOptions& options, object_store::ObjectStore& store, JournalWriter& writer,
                   env::Env& env, MayDelete may_delete);

  // Returns kAborted if the chunk or pack may have been deleted. `id` has its sequence and nonce. The caller must
  // stage its commit without suspending.
  Status Admit(const std::string& key, PackId id);
  // Returns whether no upload can be admitted until another commit has raised the sequence.
  bool needs_commit() const { return min_sequence_ > writer_.state().last.sequence; }

  // Returns when the next pass is due. Passes are rare while the archive does not change.
  env::MonotonicTime next_pass() const;
  // Lists the bucket, and deletes the garbage that is old enough. A failed read ends the pass before any
  // deletion. Returns kDataLoss if a chunk proves that the journal has lost commits.
  env::Task<Status> RunPass();
  // If deletions keep failing, RunPass() returns OK, so that the bucket is not listed again before the next regular
  // pass. This method then returns their error.
  const Status& deletion_error() const { return deletion_error_; }
  // Returns the error with which the last pass has failed to read the first base of the window.
  const Status& damage() const { return damage_; }
  // Returns the objects in use that the last listing has lacked or shown as too short, and forgets them.
  std::set<PackId> TakeSuspects() { return std::exchange(suspects_, {}); }

 private:
  struct Pass;

  env::Task<Status> FindGarbage();
  env::Task<Status> ListUploads(std::string_view prefix, Pass& pass);
  // Returns the sequence from which on the window may need objects that the base of `pass` does not name.
  int64_t KeepFrom(const Pass& pass) const;
  bool has_garbage() const { return !garbage_since_.empty() || !superseded_since_.empty(); }
  void NoteGarbage(const std::string& key, env::MonotonicTime since);
  // Records a listing of the unneeded objects below `prefix`, which is a constant of journal_reader.h. Calls
  // NoteGarbage() for those whose delay has passed.
  void NoteSuperseded(std::string_view prefix, const std::multiset<int64_t>& sequences);
  // Returns whether the object is to be deleted now. If so, Admit() refuses it from then on.
  bool Condemn(const std::string& key);
  // Deletes the object if it is due, unless `result` already holds an error.
  env::Task<void> DeleteIfDue(std::string key, Status* result);

  const JournalOptions& options_;
  object_store::ObjectStore& store_;
  JournalWriter& writer_;
  const env::Clock& clock_;
  env::BlockingPool& pool_;
  const MayDelete may_delete_;
  std::map<std::string, env::MonotonicTime> garbage_since_;
  // The journal's objects become garbage in order. One entry for each listing therefore stands for all objects
  // with that prefix up to that sequence.
  std::map<std::pair<std::string_view, int64_t>, env::MonotonicTime> superseded_since_;
  std::set<PackId> condemned_;  // The recently deleted chunks and packs.
  int64_t min_sequence_;        // Any upload with a lower sequence may have been deleted.
  env::MonotonicTime last_pass_;
  int64_t last_pass_checkpoint_ = -1;
  size_t listed_uploads_ = 0;
  int fruitless_passes_ = 0;  // The number of consecutive passes in which all deletions have failed.
  Status deletion_error_;
  Status damage_;
  std::set<PackId> suspects_;
};

}  // namespace dohle::archive
