// Deletes the objects that the archive no longer needs. These are:
// - The chunks and packs that neither the current catalog nor any kept restore point refers to.
// - The journal's own objects that are older than both the last checkpoint and the oldest kept restore point.
//
// An object is deleted only after listings of the bucket have shown it to be garbage for the whole of
// JournalOptions::delete_delay. An upload appears in a listing only when it is complete, so a slow upload
// does not use up that delay.
//
// A Delete request can take effect at any later time, even if it has failed. An object must therefore never
// be added to the catalog after a controller has tried to delete it. The collector remembers its own
// deletions, and Admit() also refuses all uploads that are old enough for an earlier controller to have
// deleted them.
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
  // Returns whether objects may be deleted now. The argument is normally null. If the object is an
  // unreferenced chunk at or beyond the end of its partition's archived log, the argument is that partition.
  // Such a chunk needs more caution, because a commit that the journal has lost may have referred to it.
  using MayDelete = std::function<bool(const PartitionId*)>;

  // The last commit of `writer` must be its takeover. The references must outlive this object.
  GarbageCollector(const JournalOptions& options, object_store::ObjectStore& store, JournalWriter& writer,
                   env::Env& env, MayDelete may_delete);

  // Must be called before the uploaded chunk or pack `key` is added to a commit. `id` holds the sequence and
  // the nonce of the object. Returns kAborted if the object may have been deleted. Otherwise it removes the
  // object from the list of garbage. The caller must then stage the commit without suspending, so that no
  // pass can find the object unreferenced in between.
  Status Admit(const std::string& key, PackId id);
  // Returns true if Admit() would refuse even an upload that starts now, because the collector may have
  // deleted uploads with the current sequence number. Any further commit, even an empty one, ends that state.
  bool needs_commit() const { return min_sequence_ > writer_.state().last.sequence; }

  // Returns when the next pass is due. Passes are rare while the archive does not change.
  env::MonotonicTime next_pass() const;
  // Lists the bucket, and deletes the garbage that is old enough. A failed read ends the pass before any
  // deletion. Returns kDataLoss if a chunk proves that the journal has lost commits.
  env::Task<Status> RunPass();
  // Returns the error of the deletions if they have failed in several passes in a row, and otherwise OK. In
  // that situation RunPass() itself returns OK, so that the caller does not retry at once and list the bucket
  // again.
  const Status& deletion_error() const { return deletion_error_; }
  // Returns an error if the last pass could not read the catalog snapshot (base) on which the oldest kept
  // restore points build. No chunks or packs are identified as garbage in that case.
  const Status& damage() const { return damage_; }
  // Returns the objects that the catalog needs, but that were missing or too short in the last listing of the
  // bucket. Each call clears the set.
  std::set<PackId> TakeSuspects() { return std::exchange(suspects_, {}); }

 private:
  struct Pass;

  env::Task<Status> FindGarbage();
  env::Task<Status> ListUploads(std::string_view prefix, Pass& pass);
  // Returns the lowest upload sequence whose objects must be kept for restore points. An object with a lower
  // sequence is needed for a restore point only if the catalog snapshot `pass.base` refers to it.
  int64_t KeepFrom(const Pass& pass) const;
  bool has_garbage() const { return !garbage_since_.empty() || !superseded_since_.empty(); }
  void NoteGarbage(const std::string& key, env::MonotonicTime since);
  // Records that a listing has shown the journal objects with `sequences` below `prefix`, which are no longer
  // needed. `prefix` is one of the constants in journal_reader.h. Calls NoteGarbage() for the objects that
  // were first listed at least JournalOptions::delete_delay ago.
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
  // The times at which unneeded journal objects were first listed. These objects become garbage in the order
  // of their sequences, so one entry for each listing suffices. An entry stands for all objects with its
  // prefix, up to its sequence.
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
