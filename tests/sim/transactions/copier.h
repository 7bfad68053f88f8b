// A simulated consume-transform-produce loop, as in Kafka Streams (KIP-447). The copiers share the input
// partitions as a consumer group, and each has its own transactional id. A copier writes one output record
// for each input record, and commits its position in the same transaction.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "tests/sim/group_member.h"
#include "tests/sim/transactions/producer.h"
#include "tests/sim/transactions/reader.h"

namespace dohle::sim {

class Copier {
 public:
  Copier(const ClientContext& context, const TransactionalOptions& options);

  // Copies records until `control.stopping` is set.
  env::Task<void> Run();

 private:
  // These steps return false if the copier no longer knows its positions.
  env::Task<bool> FetchPositions();
  env::Task<bool> CopyUntilRebalance();
  env::Task<bool> CopyOnce(TopicPartition partition);

  const ClientContext context_;
  Client client_;
  GroupMember member_;
  TransactionalProducer producer_;
  CommittedReader reader_;
  std::map<TopicPartition, int64_t> positions_;
  std::pair<std::string, int32_t> positions_owner_;  // The member id and the generation of `positions_`.
};

}  // namespace dohle::sim
