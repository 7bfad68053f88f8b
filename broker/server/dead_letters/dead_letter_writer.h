// DeadLetterWriter writes the dead letters of all share partitions that this broker leads (KIP-1191).
//
// Like Apache Kafka, it sends Produce requests to the inter-broker listener, even to that of its own broker. The ACLs of
// the broker's principal and all rules of the topic therefore apply. It drops a letter only if the settings or the ACLs
// forbid it. After any other failure, the letter stays due, whereas Apache Kafka gives up after five attempts at most.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "broker/replica/partition/partition.h"
#include "broker/server/api/record_workers.h"
#include "broker/server/dead_letters/dead_letters.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/node/controller_channel.h"
#include "lib/kafka/client/batch_queue.h"

namespace dohle::server {

struct DeadLetterOutcome {
  std::vector<share::DeadLetterRange> finished;  // The records whose letters were written or dropped.
  // True if the next attempt should wait. A letter that is not finished may have been written nevertheless.
  bool failed = false;
  share::DeliveryCounts counts;
};

// A batch that waits for its request.
struct QueuedDeadLetters {
  TopicId topic_id;
  PartitionIndex partition;
  std::string bytes;
  std::shared_ptr<env::OneShot<kafka::ErrorCode>> done;
  void Fail() const { done->Set(kafka::ErrorCode::kNetworkException); }
};

class DeadLetterWriter {
 public:
  // While the letters in progress take this much memory, further attempts fail.
  static constexpr int64_t kMaxMemoryBytes = 64 << 20;

  // The references must outlive the writer.
  struct Parts {
    const LiveConfig& config;
    const metadata::MetadataCache& metadata;
    ControllerChannel& controller;
    RecordWorkers& workers;
  };

  // The transport of `env` must reach the inter-broker listener. `env` must outlive this object.
  DeadLetterWriter(env::Env& env, Parts parts);

  // Returns whether the group names a dead-letter topic, and share.version is at least 2. It may be called anywhere.
  bool IsEnabled(std::string_view group_id) const;
  // Makes one attempt to write the letters for a prefix of `ranges`, which is a result of
  // SharePartition::TakeDeadLetters() for `source`. It creates the topic if the settings allow that. It may be called on
  // any executor, but not inside a lane. The arguments must outlive the task.
  env::Task<DeadLetterOutcome> Write(const std::string& group_id, replica::Partition& source,
                                     const std::vector<share::DeadLetterRange>& ranges);

  // The following methods must run on the environment's first executor.
  //
  // Fails the requests to fenced brokers, so that the next attempts find the new leaders.
  void DisconnectFencedBrokers(const metadata::MetadataImage& image);
  // Fails all current and later requests.
  env::Task<void> Stop() { return queue_.Stop(); }

 private:
  struct Attempt;

  // Each of these steps records its result in `attempt`.
  env::Task<void> CreateTopic(Attempt& attempt);
  // Reads the records if `copies` is true, and builds the batches.
  env::Task<Status> Build(Attempt& attempt, replica::Partition& source, DeadLetterTopic topic, bool copies);
  env::Task<void> Send(Attempt& attempt, DeadLetterBatch& batch);

  const env::Clock& clock_;
  const Parts parts_;
  std::atomic<int64_t> memory_bytes_ = 0;
  kafka::client::BatchQueue<QueuedDeadLetters> queue_;
};

}  // namespace dohle::server
