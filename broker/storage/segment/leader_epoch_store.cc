#include "broker/storage/segment/leader_epoch_store.h"

#include "lib/base/log.h"

namespace dohle::storage {

Status LeaderEpochStore::Load() {
  DOHLE_CHECK(cache_.entries().empty());
  DOHLE_ASSIGN_OR_RETURN(
      const std::vector<EpochStart> entries,
      ReadOptionalFile(directory_.file_system(), directory_.PathOf(kLeaderEpochFile), ParseEpochCheckpoint));
  for (const EpochStart& entry : entries) cache_.Assign(entry.epoch, entry.start_offset);
  return OkStatus();
}

void LeaderEpochStore::Truncate(std::optional<Offset> start, std::optional<Offset> end) {
  const bool end_changed = end && cache_.TruncateFromEnd(*end);
  const bool start_changed = start && cache_.TruncateFromStart(*start);
  if (!end_changed && !start_changed) return;
  unsaved_ = true;
  TrySave();
}

void LeaderEpochStore::Replace(LeaderEpochCache epochs) {
  if (!cache_.entries().empty() || !epochs.entries().empty()) unsaved_ = true;
  cache_ = std::move(epochs);
}

void LeaderEpochStore::CopyFrom(const LeaderEpochStore& other) {
  cache_ = other.cache_;
  awaiting_records_ = other.awaiting_records_;
  unsaved_ = true;
}

Status LeaderEpochStore::Save() {
  // A log without a directory has neither records nor a file that could be out of date.
  if (unsaved_ && directory_.exists()) {
    DOHLE_ASSIGN_OR_RETURN(unsynced_file_,
                           ReplaceFileUnsynced(directory_.file_system(), directory_.PathOf(kLeaderEpochFile),
                                               EncodeEpochCheckpoint(cache_.entries())));
    writes_.Add();
  }
  unsaved_ = false;
  return OkStatus();
}

void LeaderEpochStore::TrySave() {
  if (const Status saved = Save(); !saved.ok())
    log::Warning("storage", "Writing the leader epoch checkpoint of {} failed and will be retried: {}",
                 ToString(directory_.partition()), Message(saved));
}

Status LeaderEpochStore::AddTo(FlushPlan& plan) {
  DOHLE_CHECK(!unsaved_);  // The recovery point must not pass an epoch that the file lacks.
  plan.epoch_changes = writes_.made;
  if (!writes_.pending()) return OkStatus();
  if (!has_unsynced_file()) {
    DOHLE_ASSIGN_OR_RETURN(
        std::unique_ptr<env::File> file,
        directory_.file_system().Open(directory_.PathOf(kLeaderEpochFile), env::OpenMode::kReadWrite));
    plan.files.push_back(std::move(file));
  }
  directory_.MarkChanged();  // Save() replaces the file with a rename.
  return OkStatus();
}

}  // namespace dohle::storage
