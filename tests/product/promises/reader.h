// Reads topics as a consumer with read_committed does. The functions make one attempt, and run on the executor of
// `client`.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lib/kafka/record.h"
#include "tests/product/promises/history.h"
#include "tests/product/promises/link_history.h"
#include "tests/sim/client.h"

namespace dohle::product::promises {

// The default of fetch.max.wait.ms.
inline constexpr int32_t kFetchMaxWaitMs = 500;

// A scan that takes longer fails, because it might see a value and miss its tombstone. A compacted topic needs a longer
// delete.retention.ms.
inline constexpr int64_t kMaxScanMs = 10'000;

// Returns the id that sim::RecordBatch() has given to `record`.
sim::RecordId IdOf(const kafka::Record& record);

struct TopicShape {
  Uuid id;
  int32_t partitions = 0;
};
// Returns kUnavailable if the topic does not exist.
env::Task<StatusOr<TopicShape>> LookUpTopic(sim::Client* client, std::string topic);

// Appends the committed records of one fetch from `*offset` to `records`, and advances `*offset`. `*leader_epoch` is the
// epoch of the last consumed batch, or -1. Returns the errors of sim::FetchEntries().
//
// It validates the position after a change of the epoch, like the Java consumer (KIP-320). If the log was truncated,
// it moves back to the point of divergence and appends nothing. It returns kOutOfRange if the leader lacks the epoch.
env::Task<Status> ConsumeRecords(sim::Client* client, TopicPartition partition, int32_t wait_ms,
                                 int64_t* offset, int32_t* leader_epoch, std::vector<ServedRecord>* records);

// Returns the offset of the oldest record that a share group has not finished, or -1 if the group has no state.
env::Task<StatusOr<int64_t>> FetchShareStart(sim::Client* client, std::string group,
                                             TopicPartition partition);

// Reads a partition from its start to its last stable offset.
env::Task<StatusOr<Scan>> ScanPartition(sim::Client* client, TopicPartition partition);
// Scans all partitions of a topic, and replaces `scans` with the result.
env::Task<Status> ScanTopic(sim::Client* client, std::string topic, std::shared_ptr<std::vector<Scan>> scans);

// Reads all dead letters of a share group, and replaces `letters` with the result.
env::Task<Status> ReadDeadLetters(sim::Client* client, std::string group,
                                  std::shared_ptr<std::vector<DeadLetter>> letters);

// Reads a partition with read_committed as far as possible, and the rest with read_uncommitted.
env::Task<StatusOr<PartitionLog>> ReadWholeLog(sim::Client* client, TopicPartition partition);

}  // namespace dohle::product::promises
