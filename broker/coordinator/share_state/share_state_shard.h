// ShareStateShard is the state machine for all share partitions in one partition of __share_group_state. It performs
// no I/O and is not thread-safe. ShardDriver keeps it in a lane and appends its records. GroupShard documents the
// methods that the driver calls.
//
// A call is decided on the newest state, and its response is held until that state is replicated. Only a summary is
// answered at once, from the replicated state. A write that the log refuses is reverted. A write that times out stays
// in effect, because it may still be committed.
//
// A state that was initialised accepts no write until a leader has read it. The state epoch starts again when a group
// is deleted and created again, so it cannot fence the leaders of the deleted state. A new state therefore has no
// leader epoch until its first read. The next coordinator, and a leader that compares its state with the stored one,
// can therefore detect that the state is not the one which that leader has read.
//
// The shard prunes its log below the oldest record that any share partition needs. Only committed snapshots and
// tombstones make earlier records unnecessary. Replication does not imply that they are on a disk, so the shard
// applies each result one pruning interval after it has computed it.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "broker/coordinator/runtime/pending_writes.h"
#include "broker/coordinator/runtime/shard_loader.h"
#include "broker/coordinator/share_state/share_state_call.h"
#include "broker/coordinator/share_state/share_state_records.h"
#include "broker/coordinator/state/group_budget.h"

namespace dohle::coordinator {

// The settings share.coordinator.* that a shard uses, with their defaults.
struct ShareShardConfig {
  int32_t updates_per_snapshot = 500;
  absl::Duration write_timeout = absl::Seconds(5);
  absl::Duration snapshot_interval = absl::Minutes(5);  // The age at which a snapshot is repeated.
  absl::Duration prune_interval = absl::Minutes(5);
};

// The surroundings of a shard. The methods are called inside the shard's lane, so they must neither block nor call
// the shard before they return.
class ShareShardHost {
 public:
  virtual ~ShareShardHost() = default;
  virtual bool HasPartition(const TopicId& topic, PartitionIndex partition) const = 0;
  // Returns true only if this broker has seen the deletion. A topic that is merely unknown may be too new.
  virtual bool WasDeleted(const TopicId& topic) const = 0;
  // Removes the records below `offset` in the background, unless the leader epoch of `shard` has changed.
  virtual void Prune(PartitionIndex shard, LeaderEpoch epoch, Offset offset) = 0;
};

class ShareStateShard final : public ReplayTarget {
 public:
  using Response = share::PersisterResult;
  using Effects = BasicEffects<Response>;

  // A snapshot with this many batches still fits into the default max.message.bytes. A leader needs at most one batch
  // for each record in flight, of which there are at most 10,000.
  static constexpr size_t kMaxBatches = 40'000;

  // `host` must outlive the shard.
  ShareStateShard(const ShareShardConfig& config, ShareShardHost& host, std::shared_ptr<GroupBudget> budget);

  void StartLoading(Instant) {}
  // If the value of a record is unreadable, its share partition keeps the previous state, and the log is not pruned
  // beyond that record until a call replaces or deletes the state.
  Status Replay(Offset offset, ProducerId producer, std::string_view key,
                std::optional<std::string_view> value) override;
  void ReplayAddress(std::string_view key, std::string_view address) override;
  void EndTransaction(ProducerId, bool) override {}  // This topic has no transactional records.
  void SetLeadership(PartitionIndex partition, LeaderEpoch epoch) {
    partition_ = partition;
    epoch_ = epoch;
  }
  // Every record that was replayed must be committed.
  Effects OnLoaded(Instant now);
  Effects OnUnloaded() { return {}; }

  // Decides a call. If the memory budget or the client's share of it is exhausted, a call that needs more gets
  // COORDINATOR_NOT_AVAILABLE.
  Effects Handle(RequestId request, const ShareStateCall& call, Instant now);
  // Starts a scan that deletes the states of the topics for which ShareShardHost::WasDeleted() is true.
  Effects OnTopicsDeleted(Instant now);

  Effects OnWritten(WritePosition position, Offset base_offset, Instant now);
  Effects OnWriteFailed(ErrorCode error, Instant now) {
    return OnWritesRefused(writes_.committed() + 1, error, now);
  }
  Effects OnWritesRefused(WritePosition first, ErrorCode error, Instant now);

  env::MonotonicTime NextDeadline() const;
  Effects Advance(Instant now);

  // Returns the replicated state of a share partition, or null if it has none.
  const StoredShareState* Committed(const share::SharePartitionKey& key) const;
  size_t share_partitions() const { return entries_.size(); }
  std::string Summary() const;

 private:
  struct Entry {
    Versioned<StoredShareState> stored;
    int uncommitted_writes = 0;
    // The offset of the first committed record that the state needs, which is normally its last snapshot.
    Offset needed_from = kNoOffset;
    bool unreadable = false;     // True if a record from `needed_from` on was skipped.
    bool awaits_reader = false;  // True from an initialisation until the next read.
    size_t bytes = 0;            // The memory of the key and the newest version, except for `batch_charge`.
    // The memory of the batches, if the client that has added the last of them is known.
    ClientCharge batch_charge;
  };
  // The map is ordered, so that a scan can continue from a key after a pause.
  using Entries = std::map<share::SharePartitionKey, Entry>;
  struct Change {
    Entries::iterator entry;     // An entry exists as long as it has uncommitted writes.
    WritePosition position = 0;  // It is 0 in the changes that PendingWrites adds for its own use.
    ShareStateRecord::Type type = ShareStateRecord::Type::kUpdate;
    size_t bytes = 0;  // The memory of the version that the write has superseded.
  };

  // Starts to write `record`, or returns the reason why a limit refuses it. `entry` is end() for a new key.
  // Additional batches are charged to `address_hash`, unless that is 0.
  share::PersisterResult Store(const share::SharePartitionKey& key, Entries::iterator entry,
                               const ShareStateRecord& record, Instant now, int32_t address_hash = 0);
  void NoteCommitted(Entry& entry, ShareStateRecord::Type type, Offset offset);
  // Updates the budget after a change, and removes the entry if it is no longer needed.
  void Settle(Entries::iterator entry);
  void Scan(Instant now);
  void Prune();

  const ShareShardConfig config_;
  ShareShardHost& host_;
  const std::shared_ptr<GroupBudget> budget_;
  GroupReservation reservation_;
  size_t used_bytes_ = 0;
  PartitionIndex partition_;
  LeaderEpoch epoch_ = kNoLeaderEpoch;
  Entries entries_;
  PendingWrites<Response, Change> writes_;

  // A scan deletes the states of deleted topics and repeats old snapshots. It pauses after a limited number of keys.
  env::MonotonicTime scan_due_ = env::MonotonicTime::Max();
  std::optional<share::SharePartitionKey> scan_from_;
  bool scan_repeats_snapshots_ = false;
  env::MonotonicTime snapshots_due_ = env::MonotonicTime::Max();

  Offset last_committed_ = kNoOffset;  // The offset of the last record that is known to be committed.
  Offset prunable_ = kNoOffset;        // The result of the previous pruning, which the next one applies.
  env::MonotonicTime prune_due_ = env::MonotonicTime::Max();
};

}  // namespace dohle::coordinator
