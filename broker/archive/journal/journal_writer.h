// Appends commits and checkpoints to the journal (see journal_reader.h), and detects that another writer has
// taken over.
//
// A Create request that has failed can still take effect at any later time. The writer therefore never
// abandons a commit. It sends the same bytes again until it knows whether the object with that sequence
// number is its own or another writer's.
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

  // Makes the writer continue from `state`, which the caller has read from the store. This method must be
  // called before the first successful Flush().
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
  // Verifies that the bucket still holds this journal, and that no other writer has stored a newer
  // checkpoint. It does not notice the commits of another writer, which only the next Flush() detects.
  env::Task<Status> CheckOwnership() { return CheckJournal(/*read_last_commit=*/true); }
  // Reads the last commit, and schedules a repair if both of its copies are damaged. It ignores other errors.
  env::Task<void> CheckLastCommit();
  // Reports that a reader has failed to read the journal. If `damage` is kDataLoss, the writer schedules a
  // new checkpoint, so that loading later states no longer needs the existing commits.
  void OnDamage(const Status& damage) { RepairIfDamaged(damage, staged_state().last.sequence).IgnoreError(); }

  // Stores a durable state as a checkpoint or as a base.
  env::Task<Status> WriteState(std::string_view prefix, JournalState state);
  // Writes a checkpoint of state(). If this writer has already written that checkpoint, it reads the
  // checkpoint back instead, in order to detect damage.
  env::Task<Status> Checkpoint();
  // Returns the sequence of this writer's last checkpoint, or -1.
  int64_t checkpoint() const { return checkpoint_; }
  // Returns whether the last checkpoint is missing, damaged or far behind, and a new one can be written.
  bool needs_checkpoint() const;
  // Returns the highest sequence at which the writer has found a journal object missing or damaged, or -1.
  int64_t damaged_sequence() const { return damaged_sequence_; }
  // Returns true if the writer has found damage, but cannot repair it until another commit has been written.
  // The repair is a new checkpoint, which needs a higher sequence than the damaged object.
  bool needs_commit() const { return damaged_sequence_ >= state_.last.sequence; }

 private:
  struct Staged {
    std::string bytes;
    JournalState result;
  };

  // Creates the object `key`. If the key exists already, the call succeeds only if the object belongs to the
  // commit `id`, which means that an earlier attempt of this writer has created it.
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
