// Appends commits and checkpoints to the journal (see journal_reader.h), and detects that another writer has
// taken over.
//
// A Create that has failed can still take effect at any later time. The writer therefore never abandons a
// commit, and repeats the same bytes until it knows which writer has won the sequence.
//
// The object belongs to one executor. One task may write commits while another writes checkpoints. The
// methods return errors that ProblemOf() classifies, and after kForeignOwner the object must not be used for
// writing.
#pragma once

#include <optional>
#include <string>

#include "broker/archive/catalog/log_change.h"
#include "broker/archive/journal/journal_reader.h"

namespace dohle::archive {

class JournalWriter {
 public:
  // The references must outlive this object.
  JournalWriter(object_store::ObjectStore& store, env::BlockingPool& pool) : store_(store), pool_(pool) {}

  // Continues from a state that has been read from the store. It must precede the first successful Flush().
  void Reset(JournalState state);
  // Returns the state after the last commit that is known to be durable.
  const JournalState& state() const { return state_; }
  // Returns the state after the staged commit, or else state().
  const JournalState& staged_state() const { return staged_ ? staged_->result : state_; }
  // Returns whether state() or the staged commit refers to the chunk.
  bool Needs(const ChunkName& name) const;

  // Sets the next commit, which must follow state(). No other commit may be staged.
  Status Stage(const JournalCommit& commit);
  bool has_staged() const { return staged_.has_value(); }
  // Writes the staged commit, advances state(), and returns the commit. After an error, it remains staged.
  env::Task<StatusOr<JournalObject>> Flush();

  // Verifies that the store is writable, and that it does not let a key be created twice.
  env::Task<Status> CheckStore();
  // Verifies that the bucket still holds this journal, and that no successor has written a checkpoint. A
  // successor's commit is only noticed by the next Flush().
  env::Task<Status> CheckOwnership() { return CheckJournal(/*read_last_commit=*/true); }
  // Reads the last commit, and schedules a repair if both of its copies are damaged. It ignores other errors.
  env::Task<void> CheckLastCommit();
  // Schedules a repair if `damage` is kDataLoss, so that no later state depends on the existing commits.
  void OnDamage(const Status& damage) { RepairIfDamaged(damage, staged_state().last.sequence).IgnoreError(); }

  // Stores a durable state as a checkpoint or as a base.
  env::Task<Status> WriteState(std::string_view prefix, JournalState state);
  // Writes a checkpoint of state(). If it has already been written, it is read back to detect damage.
  env::Task<Status> Checkpoint();
  // Returns the sequence of this writer's last checkpoint, or -1.
  int64_t checkpoint() const { return checkpoint_; }
  // Returns whether the last checkpoint is missing, damaged or far behind, and a new one can be written.
  bool needs_checkpoint() const;
  // Returns the sequence up to which the writer has met damage, or -1.
  int64_t damaged_sequence() const { return damaged_sequence_; }
  // Returns whether a repair waits for a commit, because a damaged object occupies the current sequence.
  bool needs_commit() const { return damaged_sequence_ >= state_.last.sequence; }

 private:
  struct Staged {
    std::string bytes;
    JournalState result;
  };

  // Succeeds if the object has been created, by this call or by an earlier one for the commit `id`.
  env::Task<Status> CreateOnce(std::string key, const std::string& bytes, uint64_t id);
  env::Task<Status> CheckJournal(bool read_last_commit);
  // If `status` is kDataLoss, this schedules a checkpoint after `sequence` and returns OK. Otherwise it
  // returns `status`.
  Status RepairIfDamaged(const Status& status, int64_t sequence);

  object_store::ObjectStore& store_;
  env::BlockingPool& pool_;
  JournalState state_;
  std::optional<Staged> staged_;
  int64_t checkpoint_ = -1;
  int64_t damaged_sequence_ = -1;
};

}  // namespace dohle::archive
