// SharePersister stores the durable state of share partitions (KIP-932). A share partition is the progress of one
// share group in one partition of a topic. Its state lives in a share coordinator, which can run on any broker, and
// that broker can be Dohle or Apache Kafka.
//
// The group coordinator initialises, summarises and deletes the state. The leader of the topic's partition reads and
// writes it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "lib/base/ids.h"
#include "lib/base/uuid.h"
#include "lib/env/task.h"
#include "lib/kafka/error_code.h"

namespace dohle::share {

struct SharePartitionKey {
  std::string group_id;
  TopicId topic_id;
  PartitionIndex partition;

  friend bool operator==(const SharePartitionKey&, const SharePartitionKey&) = default;
  friend auto operator<=>(const SharePartitionKey&, const SharePartitionKey&) = default;
  template <typename H>
  friend H AbslHashValue(H h, const SharePartitionKey& key) {
    return H::combine(std::move(h), key.group_id, key.topic_id, key.partition);
  }
};

// The numbers are those of the protocol and of the records in __share_group_state.
enum class DeliveryState : int8_t {
  kAvailable = 0,
  kAcquired = 1,  // A member holds the lock. A leader never stores this state.
  kAcknowledged = 2,
  kArchiving = 3,  // The record is never delivered again, and waits for its dead letter (KIP-1191).
  kArchived = 4,   // The record was rejected, has reached the delivery limit, or does not exist.
};

// Consecutive offsets that have the same state. Both ends are inclusive.
struct StateBatch {
  Offset first_offset;
  Offset last_offset;
  DeliveryState state = DeliveryState::kAvailable;
  int16_t delivery_count = 0;

  friend bool operator==(const StateBatch&, const StateBatch&) = default;
};

struct ShareState {
  // Each initialisation raises this epoch, which fences the writes of leaders that have read an earlier state. The
  // epoch starts again after Delete(), so it does not fence the leaders of a deleted state.
  int32_t state_epoch = 0;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  // The epoch of the leader of the topic's partition.
  // The group has finished all records below this offset. kNoOffset means that share.auto.offset.reset decides.
  Offset start_offset = kNoOffset;
  // The number of acknowledged or archived records from `start_offset` on, or -1 if it is unknown (KIP-1226).
  int32_t delivery_complete_count = -1;
  std::vector<StateBatch> batches;  // Disjoint and in ascending order. An offset in no batch is available.
  // The offsets of the state refer to the log as it was in this leader epoch, so they do not apply to the records of
  // later epochs. Each initialisation and each write sets it. It is kNoLeaderEpoch after a change by Apache Kafka, which
  // neither sends nor stores this field.
  LeaderEpoch log_epoch = kNoLeaderEpoch;
  // Identifies the client address to which a write charges the memory of the batches, or is 0. It is not stored.
  int32_t address_hash = 0;

  friend bool operator==(const ShareState&, const ShareState&) = default;
};

// The result of a call for one share partition.
struct PersisterResult {
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  std::string message;  // It explains an error, and may be empty.
  ShareState state;     // Only Read() and ReadSummary() set it.
};

// The methods may be called on any executor, but not from inside a lane. They return one result for each share
// partition, in the order of the arguments.
//
// An implementation creates __share_group_state if necessary, and retries for a few seconds while a coordinator
// moves, loads or cannot be reached. It then reports COORDINATOR_NOT_AVAILABLE. After that error, a change may have
// taken effect or may still do so. Any method can report UNKNOWN_TOPIC_OR_PARTITION.
class SharePersister {
 public:
  struct Initialization {
    SharePartitionKey key;
    int32_t state_epoch = 0;
    Offset start_offset = kNoOffset;
  };

  virtual ~SharePersister() = default;

  // Replaces the states with empty ones, whose start offsets refer to the logs in their current leader epochs. Reports
  // FENCED_STATE_EPOCH if the stored state epoch is higher.
  virtual env::Task<std::vector<PersisterResult>> Initialize(std::vector<Initialization> partitions) = 0;
  // Returns the state, and fences the writes of all earlier leaders. Reports INVALID_REQUEST if the state was never
  // initialised, and FENCED_LEADER_EPOCH if a later leader has read it. The result has no leader epoch and no
  // delivery_complete_count, because ReadShareGroupState lacks these fields.
  virtual env::Task<PersisterResult> Read(SharePartitionKey key, LeaderEpoch leader_epoch) = 0;
  // Merges `update`, which lists only the changed batches, into the state, and returns when that is replicated. Reports
  // FENCED_LEADER_EPOCH or FENCED_STATE_EPOCH if an epoch of `update` is outdated. Concurrent writes of one share
  // partition may be applied in any order.
  virtual env::Task<PersisterResult> Write(SharePartitionKey key, ShareState update) = 0;
  // Succeeds for states that do not exist.
  virtual env::Task<std::vector<PersisterResult>> Delete(std::vector<SharePartitionKey> keys) = 0;
  // Returns the states without their batches. A state that does not exist has the state epoch 0 and the start
  // offset kNoOffset.
  virtual env::Task<std::vector<PersisterResult>> ReadSummary(std::vector<SharePartitionKey> keys) = 0;
};

}  // namespace dohle::share
