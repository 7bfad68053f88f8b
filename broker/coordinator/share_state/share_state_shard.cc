#include "broker/coordinator/share_state/share_state_shard.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/coordinator/share_state/share_state_transitions.h"
#include "fmt/format.h"

namespace dohle::coordinator {
namespace {

using RecordType = ShareStateRecord::Type;

// Each uncommitted write keeps a version. Apache Kafka's leaders can have one write in progress for each member.
constexpr int kMaxUncommittedShareWrites = 512;
constexpr size_t kMaxShareKeysPerTurn = 200;
// These limits keep a scan from filling the write queue.
constexpr size_t kMaxShareBytesPerTurn = 128 * 1024;
constexpr absl::Duration kShareScanPause = absl::Milliseconds(20);

void MakeShareWriteError(share::PersisterResult& result, ErrorCode error) {
  if (error == ErrorCode::kNotLeaderOrFollower) {
    result = ShareStateError(ErrorCode::kNotCoordinator);
  } else if (error == ErrorCode::kRecordListTooLarge) {
    result = {ErrorCode::kUnknownServerError,
              "The state does not fit into a record. Raise max.message.bytes of __share_group_state."};
  } else if (error == ErrorCode::kUnknownServerError) {
    result = {error};
  } else {
    result = ShareStateError(ErrorCode::kCoordinatorNotAvailable);
  }
}

size_t CountBatches(const StoredShareState* stored) {
  return stored == nullptr ? 0 : stored->snapshot.state.batches.size();
}

size_t BatchBytes(const StoredShareState* stored) {
  return stored == nullptr ? 0 : stored->snapshot.state.batches.capacity() * sizeof(share::StateBatch);
}

// The constant covers a node of the map, or the bookkeeping of a write.
size_t VersionBytes(const share::SharePartitionKey& key, const StoredShareState* stored) {
  return 384 + key.group_id.size() + BatchBytes(stored);
}

// Returns true if `client` may hold `bytes` for the batches of a state, instead of `charge`. The batches that
// Apache Kafka has stored belong to no client, and a few clients could fill the rest. The second half of the memory
// is therefore open only to clients that hold little of the free memory.
bool LeavesRoomForOthers(const GroupBudget& budget, const ClientCharge& charge, const std::string& client,
                         size_t bytes) {
  const size_t used = budget.used() - charge.amount() + bytes;
  if (used <= budget.limit() / 2) return true;
  const size_t held = budget.used_by(client) - (charge.client() == client ? charge.amount() : 0) + bytes;
  return used < budget.limit() && held <= (budget.limit() - used) / 32;
}

// Returns true if the state has not changed since a snapshot repeated it.
bool IsIdle(const StoredShareState& stored) {
  return stored.updates == 0 && stored.snapshot.create_ms != stored.snapshot.write_ms;
}

}  // namespace

ShareStateShard::ShareStateShard(const ShareShardConfig& config, ShareShardHost& host,
                                 std::shared_ptr<GroupBudget> budget)
    : config_(config), host_(host), budget_(std::move(budget)), writes_(&MakeShareWriteError) {}

Status ShareStateShard::Replay(Offset offset, ProducerId, std::string_view key,
                               std::optional<std::string_view> value) {
  DOHLE_ASSIGN_OR_RETURN(share::SharePartitionKey decoded, DecodeShareKey(key));
  const StatusOr<ShareStateRecord> record = DecodeShareValue(key, value);
  const Entries::iterator entry = entries_.try_emplace(std::move(decoded)).first;
  Versioned<StoredShareState>& stored = entry->second.stored;
  if (record.ok()) {
    stored.Set(ApplyShareRecord(std::move(stored.Oldest()), *record), kLoaded);
    const StoredShareState* state = stored.Latest();
    entry->second.awaits_reader = state != nullptr && state->snapshot.state.leader_epoch == kNoLeaderEpoch;
  } else {
    entry->second.unreadable = true;
  }
  NoteCommitted(entry->second, record.ok() ? record->type : RecordType::kUpdate, offset);
  Settle(entry);
  return record.status();
}

void ShareStateShard::ReplayAddress(std::string_view key, std::string_view address) {
  const StatusOr<share::SharePartitionKey> decoded = DecodeShareKey(key);
  const Entries::iterator entry = decoded.ok() ? entries_.find(*decoded) : entries_.end();
  if (entry == entries_.end()) return;
  entry->second.batch_charge.Set(*budget_, address, BatchBytes(entry->second.stored.Latest()));
  Settle(entry);
}

void ShareStateShard::NoteCommitted(Entry& entry, RecordType type, Offset offset) {
  last_committed_ = offset;
  if (type != RecordType::kUpdate) {
    entry.needed_from = kNoOffset;
    entry.unreadable = false;
  }
  if (type != RecordType::kTombstone && entry.needed_from == kNoOffset) entry.needed_from = offset;
}

void ShareStateShard::Settle(Entries::iterator entry) {
  Entry& value = entry->second;
  DOHLE_CHECK(value.uncommitted_writes >= 0 && used_bytes_ >= value.bytes);
  used_bytes_ -= value.bytes;
  if (value.uncommitted_writes == 0 && value.stored.Latest() == nullptr && !value.unreadable) {
    entries_.erase(entry);
  } else {
    value.batch_charge.ShrinkTo(BatchBytes(value.stored.Latest()));
    value.bytes = VersionBytes(entry->first, value.stored.Latest()) - value.batch_charge.amount();
    used_bytes_ += value.bytes;
  }
  reservation_.Settle(*budget_, used_bytes_);
}

ShareStateShard::Effects ShareStateShard::OnLoaded(Instant now) {
  snapshots_due_ = now.monotonic + config_.snapshot_interval;
  prune_due_ = now.monotonic + config_.prune_interval;
  // A topic may have been deleted while the shard had no coordinator.
  return OnTopicsDeleted(now);
}

ShareStateShard::Effects ShareStateShard::OnTopicsDeleted(Instant now) {
  scan_from_.reset();
  Scan(now);
  return writes_.TakeEffects();
}

const StoredShareState* ShareStateShard::Committed(const share::SharePartitionKey& key) const {
  const auto entry = entries_.find(key);
  return entry == entries_.end() ? nullptr : entry->second.stored.Committed(writes_.committed());
}

ShareStateShard::Effects ShareStateShard::Handle(RequestId request, const ShareStateCall& call, Instant now) {
  const ShareStateContext context{now.wall_ms, config_.updates_per_snapshot,
                                  host_.HasPartition(call.key.topic_id, call.key.partition)};
  if (call.kind == ShareStateCall::Kind::kSummary) {
    writes_.Respond(request, DecideShareCall(call, Committed(call.key), context).result);
    return writes_.TakeEffects();
  }
  const Entries::iterator entry = entries_.find(call.key);
  const bool known = entry != entries_.end();
  ShareStateTransition transition =
      DecideShareCall(call, known ? entry->second.stored.Latest() : nullptr, context);
  if (known && transition.result.error == ErrorCode::kNone) {
    if (call.kind == ShareStateCall::Kind::kRead) entry->second.awaits_reader = false;
    if (call.kind == ShareStateCall::Kind::kWrite && entry->second.awaits_reader)
      transition = {ShareStateError(ErrorCode::kFencedStateEpoch)};
  }
  // A share partition whose records are all unreadable has no state, but needs a tombstone too.
  if (known && call.kind == ShareStateCall::Kind::kDelete && transition.result.error == ErrorCode::kNone)
    transition.record.emplace();
  if (transition.record) {
    share::PersisterResult refusal = Store(call.key, entry, *transition.record, now, call.state.address_hash);
    if (refusal.error != ErrorCode::kNone) {
      writes_.Respond(request, std::move(refusal));
      return writes_.TakeEffects();
    }
    if (call.kind == ShareStateCall::Kind::kInitialize) entries_.at(call.key).awaits_reader = true;
  }
  writes_.RespondWhenCommitted(request, std::move(transition.result), now.monotonic + config_.write_timeout);
  return writes_.TakeEffects();
}

share::PersisterResult ShareStateShard::Store(const share::SharePartitionKey& key, Entries::iterator entry,
                                              const ShareStateRecord& record, Instant now,
                                              int32_t address_hash) {
  const bool known = entry != entries_.end();
  const int uncommitted = known ? entry->second.uncommitted_writes : 0;
  if (uncommitted >= kMaxUncommittedShareWrites) return ShareStateError(ErrorCode::kCoordinatorNotAvailable);
  const StoredShareState* before = known ? entry->second.stored.Latest() : nullptr;
  std::optional<StoredShareState> next =
      ApplyShareRecord(before == nullptr ? std::nullopt : std::optional(*before), record);
  // The merge keeps the capacity for batches that it has dropped, which would still count against the budget.
  if (next && next->snapshot.state.batches.capacity() > 2 * next->snapshot.state.batches.size())
    next->snapshot.state.batches = std::vector<share::StateBatch>(next->snapshot.state.batches);
  const StoredShareState* after = next ? &*next : nullptr;
  const bool grows = !known || CountBatches(after) > CountBatches(before);
  if (grows && CountBatches(after) > kMaxBatches)
    return {ErrorCode::kInvalidRequest, "The state of the share partition would have too many batches."};
  // A single write that adds no batch is always accepted, because acknowledgements are what frees memory.
  const size_t needed_bytes = used_bytes_ + VersionBytes(key, after);
  if ((grows || uncommitted > 0) && needed_bytes > reservation_.bytes() &&
      !reservation_.TryGrow(*budget_, needed_bytes, "",
                            known ? BudgetPriority::kExistingGroup : BudgetPriority::kNewGroup)) {
    budget_->CountRefusal();
    return {ErrorCode::kCoordinatorNotAvailable,
            "The memory of the share coordinator is exhausted. Delete share groups that are no longer used."};
  }
  // The superseded version stays in memory until the write is committed.
  const size_t superseded_bytes = known ? VersionBytes(key, before) : 0;
  const auto charge_batches = [&](ClientCharge& charge) {
    const std::string client = std::to_string(address_hash);
    return LeavesRoomForOthers(*budget_, charge, client, BatchBytes(after)) &&
           charge.TrySet(*budget_, client, BatchBytes(after));
  };
  if (known && grows && address_hash != 0 && !charge_batches(entry->second.batch_charge)) {
    budget_->CountRefusal();
    return {ErrorCode::kCoordinatorNotAvailable,
            "The acknowledgements of this client's address take too much of the share coordinator's memory. "
            "Acknowledge the oldest records, or delete share groups that are no longer used."};
  }
  // If a start offset were lost, share.auto.offset.reset would apply again, and could skip the records since then.
  const bool sets_start = after != nullptr && after->snapshot.state.start_offset != kNoOffset &&
                          (before == nullptr || before->snapshot.state.start_offset == kNoOffset ||
                           before->snapshot.state.state_epoch != after->snapshot.state.state_epoch);

  if (!known) entry = entries_.try_emplace(key).first;
  const Change change{entry, writes_.next_position(), record.type, superseded_bytes};
  entry->second.stored.Set(std::move(next), change.position);
  ++entry->second.uncommitted_writes;
  used_bytes_ += change.bytes;
  Settle(entry);
  std::vector<Record> records;
  records.push_back(EncodeShareRecord(key, record));
  records.back().durable = sets_start;
  if (const ClientCharge& charge = entry->second.batch_charge; charge.amount() > 0)
    records.back().address = charge.client();
  writes_.Append(std::move(records), change, nullptr, now.monotonic + config_.write_timeout);
  return {};
}

ShareStateShard::Effects ShareStateShard::OnWritten(WritePosition position, Offset base_offset, Instant) {
  writes_.OnWritten(position, base_offset.value(), [this](const Change& change, int64_t offset) {
    if (change.position == 0) return;
    Entry& entry = change.entry->second;
    entry.stored.Commit(change.position);
    --entry.uncommitted_writes;
    used_bytes_ -= change.bytes;
    NoteCommitted(entry, change.type, Offset(offset));
    Settle(change.entry);
  });
  return writes_.TakeEffects();
}

ShareStateShard::Effects ShareStateShard::OnWritesRefused(WritePosition first, ErrorCode error, Instant) {
  writes_.Fail(first, error, [&](const Change& change) {
    if (change.position == 0) return;
    change.entry->second.stored.Revert(first - 1, [](const StoredShareState&) {});
    --change.entry->second.uncommitted_writes;
    used_bytes_ -= change.bytes;
    Settle(change.entry);
  });
  return writes_.TakeEffects();
}

env::MonotonicTime ShareStateShard::NextDeadline() const {
  return std::min({writes_.NextDeadline(), scan_due_, snapshots_due_, prune_due_});
}

ShareStateShard::Effects ShareStateShard::Advance(Instant now) {
  writes_.Expire(now.monotonic);
  if (prune_due_ <= now.monotonic) {
    prune_due_ = now.monotonic + config_.prune_interval;
    Prune();
  }
  if (snapshots_due_ <= now.monotonic) {
    snapshots_due_ = now.monotonic + config_.snapshot_interval;
    // While all share partitions are idle, the log does not grow, and new snapshots would only replace equal ones.
    scan_repeats_snapshots_ |= std::ranges::any_of(entries_, [](const auto& entry) {
      const StoredShareState* stored = entry.second.stored.Latest();
      return stored != nullptr && !IsIdle(*stored);
    });
    scan_due_ = now.monotonic;
  }
  if (scan_due_ <= now.monotonic) Scan(now);
  return writes_.TakeEffects();
}

void ShareStateShard::Scan(Instant now) {
  const int64_t old_ms = now.wall_ms - absl::ToInt64Milliseconds(config_.snapshot_interval);
  auto next = scan_from_ ? entries_.lower_bound(*scan_from_) : entries_.begin();
  // An entry stays in the map until its tombstone is committed, so the iterator remains valid. If a write fails, the
  // next scan tries again.
  for (size_t count = 0; next != entries_.end(); ++next, ++count) {
    if (count == kMaxShareKeysPerTurn || writes_.appended_bytes() >= kMaxShareBytesPerTurn) {
      scan_from_ = next->first;
      scan_due_ = now.monotonic + kShareScanPause;
      return;
    }
    const Entry& entry = next->second;
    const StoredShareState* stored = entry.stored.Latest();
    if (stored == nullptr && entry.uncommitted_writes > 0) continue;
    if (host_.WasDeleted(next->first.topic_id)) {
      Store(next->first, next, ShareStateRecord(), now);
    } else if (scan_repeats_snapshots_ && stored != nullptr && !entry.unreadable) {
      // A snapshot from the future counts as old, so that a wrong clock cannot stop the pruning.
      const int64_t write_ms = stored->snapshot.write_ms;
      if (write_ms <= old_ms || write_ms > now.wall_ms)
        Store(next->first, next, RepeatedSnapshot(*stored, now.wall_ms), now);
    }
  }
  scan_from_.reset();
  scan_due_ = env::MonotonicTime::Max();
  scan_repeats_snapshots_ = false;
}

void ShareStateShard::Prune() {
  if (prunable_ > Offset(0)) host_.Prune(partition_, epoch_, prunable_);
  // An entry without a committed record needs only offsets above `last_committed_`.
  prunable_ = last_committed_;
  for (const auto& [key, entry] : entries_) {
    if (entry.needed_from != kNoOffset) prunable_ = std::min(prunable_, entry.needed_from);
  }
}

std::string ShareStateShard::Summary() const { return fmt::format("{} share partitions", entries_.size()); }

}  // namespace dohle::coordinator
