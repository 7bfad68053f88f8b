// GroupOffsets commits, fetches, deletes and expires the offsets of a shard's groups. It is modeled on
// Kafka's OffsetMetadataManager (KIP-211 for expiry, KIP-447 for stable reads, KIP-496 for deletion).
//
// The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O and is not
// thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/coordinator/state/growth_announcements.h"
#include "broker/coordinator/state/offset_import.h"
#include "broker/coordinator/state/partition_log.h"
#include "lib/base/uuid.h"
#include "lib/kafka/messages/offset_commit_request.h"
#include "lib/kafka/messages/offset_delete_request.h"
#include "lib/kafka/messages/offset_fetch_request.h"

namespace dohle::coordinator {

using FetchGroupRequest = kafka::OffsetFetchRequest::OffsetFetchRequestGroup;

struct DeletedTopic {
  Uuid id;
  std::string name;
};

class GroupOffsets {
 public:
  // All arguments must outlive this object. `topics` identifies the mirrors, and may be null.
  GroupOffsets(ShardCore& core, GrowthAnnouncements& growth, const TopicLookup* topics = nullptr)
      : core_(core), growth_(growth), topics_(topics) {}

  // The caller must have filled in both the name and the ID of each topic, in every request version. With
  // `transaction`, the offsets stay pending until the transaction's marker arrives.
  void Commit(const Call& call, const kafka::OffsetCommitRequest& request,
              std::shared_ptr<const TransactionalWrite> transaction = nullptr);
  // Commits those of the source's offsets that have changed, and sets `result` before it returns. An imported offset
  // of a mirror is removed only here, if the source no longer has it. Responds with an OffsetCommitResponse, which has
  // the errors of the commit.
  void Import(RequestId request, const MirrorOffsets& source, ImportResult* result);
  // Returns the mirrors of `request`, whose topics must have their names, that need an import first.
  std::vector<AwaitedMirror> FindAwaitedMirrors(const FetchGroupRequest& request) const;
  // Topics must be resolved as for Commit(). Responds with the offsets whose records are replicated. If
  // `require_stable` is true, it responds with the newest offsets instead, once their records are replicated.
  // A partition that has an offset in an open transaction then gets UNSTABLE_OFFSET_COMMIT.
  void Fetch(const Call& call, const FetchGroupRequest& request, bool require_stable);
  void Delete(const Call& call, const kafka::OffsetDeleteRequest& request);
  // Stops after about kMaxBytesPerTurn of records. The response has results for the groups that were handled,
  // which are a prefix of `group_ids` and include at least the first group.
  void DeleteGroups(const Call& call, const std::vector<std::string_view>& group_ids);

  // Removes offsets that are older than offsets.retention.minutes, and groups that have no state left.
  // Returns false if it stopped after about kMaxBytesPerTurn of records. The caller must then call it again.
  bool Expire();
  // Removes the offsets of deleted topics. Returns false if it must be called again, as Expire() does.
  bool OnTopicsDeleted(const std::vector<DeletedTopic>& topics);

 private:
  // Records that are not yet part of a write. They need not be atomic.
  struct Tombstones {
    std::vector<Record> records;
    size_t bytes = 0;
  };

  // Creates the group if the commit is valid and the group does not exist.
  ErrorCode ValidateCommit(const Call& call, const kafka::OffsetCommitRequest& request,
                           const GroupGrowth& growth, bool transactional);
  size_t CommitGrowthBytes(const kafka::OffsetCommitRequest& request, bool transactional) const;
  size_t OffsetGrowthBytes(std::string_view group, std::string_view topic, int32_t partition,
                           size_t metadata_size, bool transactional) const;
  bool ExpireGroup(Group& group, Tombstones& tombstones);
  bool IsExpired(const CommittedOffset& offset, const Group& group) const;
  // Returns whether the imported offsets of `topic` must not expire. Their retention begins with the promotion.
  bool KeepsImports(std::string_view topic) const;
  std::optional<TopicLookup::Topic> FindMirror(std::string_view name) const;
  // Returns the newest offset, or null if there is none or it belongs to a deleted topic with the same name.
  const CommittedOffset* LatestOf(std::string_view group, std::string_view topic, const Uuid& id,
                                  int32_t partition) const;
  bool HasOwnOffset(std::string_view group, std::string_view topic, const Uuid& id, int32_t partition) const;
  bool HasOwnOffsetOfMirror(std::string_view group) const;
  void FetchSome(const FetchGroupRequest& request, const OffsetStore::Topics* offsets, bool stable,
                 FetchedGroup& fetched_group) const;
  void FetchAll(std::string_view group_id, const OffsetStore::Topics* offsets, bool stable,
                FetchedGroup& fetched_group) const;
  // Removes the imported offsets that the source lacks, and the group if nothing else remains of it.
  void RemoveVanished(Group& group, const MirrorOffsets& source, ImportResult* result);
  const CommittedOffset* Visible(const Versioned<CommittedOffset>& slot, bool stable) const {
    return stable ? slot.Latest() : slot.Committed(core_.committed());
  }
  void EraseAll(std::string_view group_id, Tombstones& tombstones);
  // Starts a write when kSplitWriteBytes have been collected.
  void Erase(const OffsetKey& key, Tombstones& tombstones);
  void RemoveGroup(const Group& group, Tombstones& tombstones);
  void Flush(Tombstones& tombstones);

  ShardCore& core_;
  GrowthAnnouncements& growth_;
  const TopicLookup* const topics_;
};

}  // namespace dohle::coordinator
