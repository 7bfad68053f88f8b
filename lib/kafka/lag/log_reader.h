// LogReader is the interface through which LagMeter reads log bounds, histories and record batches from
// partition leaders.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/ids.h"
#include "lib/env/task.h"
#include "lib/kafka/client/cluster_client.h"
#include "lib/kafka/lag/lag_snapshot.h"

namespace dohle::kafka::lag {

struct BatchRequest {
  TopicPartition partition;
  int64_t offset = 0;
  int32_t max_bytes = 0;
};

struct FetchedBatches {
  std::string bytes;
  // The first offset and the producer of each aborted transaction that may overlap the batches, in any order.
  std::vector<std::pair<int64_t, int64_t>> aborted;
  // True if the leader's disk lacks the offset, usually because it is tiered. Such records are not read, because
  // every measurement would then cause requests to the object store.
  bool not_local = false;
};

// All functions return one result for each element of their argument, in the same order. A result is nullopt
// if the read failed, for example because `leader` is unreachable or no longer leads the partition. Empty
// bytes from ReadBatches() mean that the read succeeded and returned no data. A partition may appear only
// once in a call. All calls are made on one executor.
class LogReader {
 public:
  virtual ~LogReader() = default;

  virtual env::Task<std::vector<std::optional<LogBounds>>> ReadBounds(
      NodeId leader, std::vector<TopicPartition> partitions) = 0;

  // Reads the encoded PartitionHistory of each partition. The bytes are empty if the leader keeps no history,
  // as in Apache Kafka.
  virtual env::Task<std::vector<std::optional<std::string>>> ReadHistories(
      NodeId leader, std::vector<TopicPartition> partitions) = 0;

  // Reads record batches without waiting for new records. As in a Fetch request (KIP-74), the first partition
  // that has records returns at least one whole batch. The other partitions return no whole batch if their
  // first batch is larger than `max_bytes`. With `read_committed`, the read ends at the last stable offset and
  // reports the aborted transactions.
  virtual env::Task<std::vector<std::optional<FetchedBatches>>> ReadBatches(
      NodeId leader, std::vector<BatchRequest> requests, bool read_committed) = 0;
};

// Reads over the Kafka protocol, from Dohle or from Apache Kafka. Dohle does not count these reads as
// consumer traffic. The reader must be used on the executor of `client`.
class RemoteLogReader : public LogReader {
 public:
  explicit RemoteLogReader(std::shared_ptr<client::ClusterClient> client) : client_(std::move(client)) {}

  env::Task<std::vector<std::optional<LogBounds>>> ReadBounds(
      NodeId leader, std::vector<TopicPartition> partitions) override;
  env::Task<std::vector<std::optional<std::string>>> ReadHistories(
      NodeId leader, std::vector<TopicPartition> partitions) override;
  env::Task<std::vector<std::optional<FetchedBatches>>> ReadBatches(NodeId leader,
                                                                    std::vector<BatchRequest> requests,
                                                                    bool read_committed) override;

 private:
  const std::shared_ptr<client::ClusterClient> client_;
};

}  // namespace dohle::kafka::lag
