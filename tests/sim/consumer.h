// A simulated member of a consumer group. It joins with the classic protocol, and reads its partitions from
// the committed offsets. At random times it commits its positions or leaves the group.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "lib/kafka/messages/fetch_request.h"
#include "tests/sim/client.h"
#include "tests/sim/group_member.h"
#include "tests/sim/producer.h"

namespace dohle::sim {

struct ConsumerOptions {
  int number = 0;
  std::string group;
  // The partitions of the whole group, which the group leader assigns round-robin.
  std::vector<TopicPartition> partitions;
};

// Returns a request for one partition that waits up to `wait_ms` for records.
kafka::FetchRequest FetchRequestOf(const TopicPartition& where, int64_t offset, int32_t wait_ms);

// The result of FetchFrom().
struct Fetched {
  int16_t error = 0;
  int64_t high_watermark = 0;
  int64_t log_start_offset = 0;
  int64_t next_offset = 0;  // The end of the last batch, which may be empty, or else the requested offset.
  bool gap = false;         // True if the batches skip an offset.
  std::vector<ReadRecord> records;  // The records at or after the requested offset.
};
// Fetches one partition from `offset` with Fetch version 12, and waits up to `wait_ms` for records. Returns
// kDataLoss if the response contains a corrupt batch.
env::Task<StatusOr<Fetched>> FetchFrom(Client* client, TopicPartition partition, int64_t offset,
                                       int32_t wait_ms);
// Returns the group's committed offset for `partition`, or -1 if there is none. With `require_stable`, it
// returns kFailedPrecondition while an open transaction may change the offset. It sets `*leader_epoch`, unless that is null.
env::Task<StatusOr<int64_t>> FetchCommitted(Client* client, std::string group, TopicPartition partition,
                                            bool require_stable = false, int32_t* leader_epoch = nullptr);

class Consumer {
 public:
  // `env`, `history` and `control` must outlive this object.
  Consumer(env::Env& env, std::vector<env::Endpoint> brokers, History& history, Control& control,
           ConsumerOptions options);
  // Consumes and records its reads and commits in the history until `control.stopping` is set.
  env::Task<void> Run();

 private:
  // Each of these steps returns false if the member must rejoin the group.
  env::Task<bool> StartFromCommitted();
  env::Task<bool> Consume();
  env::Task<bool> Read(TopicPartition partition);
  env::Task<bool> Commit();

  env::Env& env_;
  Client client_;
  History& history_;
  Control& control_;
  const ConsumerOptions options_;
  const RequestTarget coordinator_;
  GroupMember member_;
  std::map<TopicPartition, int64_t> positions_;
};

}  // namespace dohle::sim
