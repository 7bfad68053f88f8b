// Reads partitions for the transactional workload, with either isolation level.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tests/sim/client.h"
#include "tests/sim/transactions/workload.h"

namespace dohle::sim {

struct FetchOptions {
  TopicPartition partition;
  int64_t offset = 0;
  int32_t max_bytes = 1 << 20;
  int32_t wait_ms = 0;
  bool read_committed = true;
};

// The decoded response to a fetch. It has no entries below the fetch offset.
struct FetchedEntries {
  int64_t next_offset = 0;
  int64_t high_watermark = 0;
  int64_t last_stable_offset = 0;
  std::vector<LogEntry> entries;            // The records and markers of transactions.
  std::vector<StateRecord> state_records;   // The records of __transaction_state.
  std::multimap<int64_t, int64_t> aborted;  // The producer ids of the aborted transactions, by first offset.
  std::string batches;  // The undecoded batches. The first one may begin below the fetch offset.
};

// Fetches one partition from its leader. Returns kOutOfRange for OFFSET_OUT_OF_RANGE, kUnavailable for another
// error code, and kDataLoss for records that cannot be decoded.
env::Task<StatusOr<FetchedEntries>> FetchEntries(Client* client, FetchOptions options);

// Returns the records that Apache Kafka's consumer delivers from a response with read_committed.
std::vector<LogEntry> WithoutAborted(const FetchedEntries& fetched);

// A consumer with read_committed that records all its reads in the history.
class CommittedReader {
 public:
  CommittedReader(ClientContext context, std::string client_id);

  // Fetches once. `transaction` is the number of the caller's open transaction, or -1.
  env::Task<StatusOr<CommittedRead>> Read(FetchOptions options, int transaction);
  // Fetches a random amount, either near the end of `partition` or from any offset.
  env::Task<void> ReadAnywhere(TopicPartition partition, int transaction);
  // Calls ReadAnywhere() for random partitions until `control.stopping` is set.
  env::Task<void> Run();

 private:
  const ClientContext context_;
  Client client_;
  std::map<TopicPartition, int64_t> high_watermarks_;  // The latest ones that this reader has seen.
};

}  // namespace dohle::sim
