// A simulated member of a consumer group. It joins with the classic protocol, and reads its partitions from
// the committed offsets. At random times it commits its positions or leaves the group.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "tests/sim/client.h"
#include "tests/sim/producer.h"

namespace dohle::sim {

struct ConsumerOptions {
  int number = 0;
  std::string group;
  // The partitions of the whole group, which the group leader assigns round-robin.
  std::vector<TopicPartition> partitions;
};

// The result of FetchFrom().
struct Fetched {
  int16_t error = 0;
  int64_t high_watermark = 0;
  int64_t log_start_offset = 0;
  std::vector<ReadRecord> records;  // The records at or after the requested offset.
};
// Fetches one partition from `offset` with Fetch version 12, and waits up to `wait_ms` for records. Returns
// kDataLoss if the response contains a corrupt batch.
env::Task<StatusOr<Fetched>> FetchFrom(Client* client, TopicPartition partition, int64_t offset,
                                       int32_t wait_ms);
// Returns whether `group` has a coordinator. The first such request creates __consumer_offsets.
env::Task<bool> FindCoordinator(Client* client, std::string group);
// Returns the group's committed offset for `partition`, or -1 if there is none.
env::Task<StatusOr<int64_t>> FetchCommitted(Client* client, std::string group, TopicPartition partition);

class Consumer {
 public:
  // `env`, `history` and `control` must outlive this object.
  Consumer(env::Env& env, std::vector<env::Endpoint> brokers, History& history, Control& control,
           ConsumerOptions options);
  // Consumes and records its reads and commits in the history until `control.stopping` is set.
  env::Task<void> Run();

 private:
  // Each of these steps returns false if the member must rejoin the group.
  env::Task<bool> Join();
  env::Task<bool> Sync(std::vector<std::string> members);
  env::Task<bool> StartFromCommitted();
  env::Task<bool> Consume();
  env::Task<bool> Read(TopicPartition partition);
  env::Task<bool> Commit();
  env::Task<bool> SendHeartbeat();
  env::Task<void> Leave();

  env::Env& env_;
  Client client_;
  History& history_;
  Control& control_;
  const ConsumerOptions options_;
  const RequestTarget coordinator_;
  std::string member_id_;
  int32_t generation_ = -1;
  MonotonicTime last_heartbeat_;
  std::map<TopicPartition, int64_t> positions_;
};

}  // namespace dohle::sim
