// OffsetRequests serves OffsetCommit, TxnOffsetCommit, OffsetFetch and OffsetDelete outside of the shards. It
// converts between the API versions, resolves and authorizes topics, sends the rest of the request to the
// group's shard, and merges the results. group_offsets.h has the part that runs in the shard.
//
// The rules of GroupCoordinator for threads, lifetimes and errors apply here too.
#pragma once

#include "broker/coordinator/state/offset_import.h"
#include "broker/coordinator/state/request_origin.h"
#include "lib/kafka/messages/declarations.h"

namespace dohle::coordinator {

class GroupShard;
class TopicLookup;
template <typename Shard>
class ShardSet;

// Waits briefly until this broker has the metadata that the active controller had when it was called. Returns false if
// a restore may have begun without the broker's knowledge. The argument is true if the broker knows all topics in
// question, and no replacement of one has been announced. The function must be thread-safe.
using RestoreBarrier = std::function<env::Task<bool>(bool knows_topics)>;

class OffsetRequests {
 public:
  // The references must outlive this object. `barrier` may be null if the metadata is always current.
  OffsetRequests(const ShardSet<GroupShard>& shards, const TopicLookup& topics, RestoreBarrier barrier,
                 const ImportGate& gate)
      : shards_(shards), topics_(topics), barrier_(std::move(barrier)), gate_(gate) {}

  // The caller must authorize access to the group. The methods authorize topics by calling `may_read`.
  env::Task<kafka::OffsetCommitResponse> Commit(const kafka::OffsetCommitRequest& request, int16_t version,
                                                TopicFilter may_read, RequestOrigin origin = {}) const;
  // Stores offsets that take effect when the producer's transaction commits (KIP-98, KIP-447). `check` is called
  // once, unless the request has no valid offset.
  env::Task<kafka::TxnOffsetCommitResponse> TxnCommit(const kafka::TxnOffsetCommitRequest& request,
                                                      int16_t version, TopicFilter may_read,
                                                      TransactionCheck check,
                                                      RequestOrigin origin = {}) const;
  // A group, topic or partition that the request repeats appears in the response only once.
  // A group that `may_describe_group` rejects gets the error GROUP_AUTHORIZATION_FAILED.
  // A partition is reported to have no offset only after the barrier, and otherwise gets a retriable error.
  // The same holds for the gate and a named partition of a mirror in which the group has no own offset. A request for
  // all offsets comes from a tool, and may concern no mirror, so it gets the last import without a delay.
  // A request of one group that must wait for a restore, the barrier or the gate gets its error only after some seconds.
  env::Task<kafka::OffsetFetchResponse> Fetch(const kafka::OffsetFetchRequest& request, int16_t version,
                                              TopicFilter may_describe_group, TopicFilter may_describe,
                                              ResponseGate may_hold = nullptr) const;
  env::Task<kafka::OffsetDeleteResponse> Delete(const kafka::OffsetDeleteRequest& request,
                                                TopicFilter may_read) const;

  // Commits archived offsets, even if their group has members. `request` must have one topic, with its name and id.
  // Returns kNone when all offsets are replicated, and otherwise the first error. It writes nothing and returns
  // UNKNOWN_TOPIC_ID unless that topic is being restored. Until the restore has ended, clients that commit or fetch
  // offsets of the topic get retriable errors.
  env::Task<kafka::ErrorCode> Import(const kafka::OffsetCommitRequest& request) const;
  // Imports the offsets of a mirror, even if their group has members. `source` must outlive the task.
  env::Task<ImportResult> Import(const MirrorOffsets& source) const;
  const RestoreBarrier& barrier() const { return barrier_; }

 private:
  const ShardSet<GroupShard>& shards_;
  const TopicLookup& topics_;
  const RestoreBarrier barrier_;
  const ImportGate& gate_;
};

}  // namespace dohle::coordinator
