// Functions that produce and fetch a single record, for checking that a partition works. They are not meant
// for real traffic. They must be called on the executor of `client`, which must outlive the call. Kafka
// errors are converted to statuses as kafka_status.h describes.
#pragma once

#include <cstdint>
#include <string>

#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/kafka/client/cluster_client.h"

namespace dohle::kafka::client {

// Appends one record with acks=all, and returns its offset. `timeout_ms` limits how long the leader waits for
// the replicas. In both functions, it should be shorter than the client's request timeout, which limits the
// wait for the response.
env::Task<StatusOr<int64_t>> ProduceOne(ClusterClient& client, NodeId leader, TopicPartition partition,
                                        std::string value, int64_t timestamp_ms, int32_t timeout_ms);

// Returns the value of the record at `offset`. Returns kNotFound if no such record becomes visible to
// consumers within `timeout_ms`. An offset outside the log fails with Kafka's OFFSET_OUT_OF_RANGE instead. A
// null value is returned as an empty string. The call may fail with kResourceExhausted if the record is in a
// compressed batch that holds more than 64 KiB of records.
env::Task<StatusOr<std::string>> FetchOne(ClusterClient& client, NodeId leader, TopicPartition partition,
                                          int64_t offset, int32_t timeout_ms);

}  // namespace dohle::kafka::client
