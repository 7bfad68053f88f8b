// The applications and the administrator of the backup workload, which record their requests in a timeline.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "tests/sim/backup/history.h"
#include "tests/sim/transactions/producer.h"

namespace dohle::sim::backups {

// The coroutines run on the first executor of `env`, whose node must crash before this object is destroyed.
class Clients {
 public:
  // The references must outlive this object.
  Clients(env::Env& env, std::vector<env::Endpoint> brokers, Timeline& timeline, Control& control);

  // Makes one attempt to create the permanent topics and the internal ones.
  env::Task<Status> SetUp();
  // Starts the clients, which run until `control.stopping` is set.
  void Start();
  // While this is set, the transactional writers never pause.
  void set_hurried(bool hurried) { hurried_ = hurried; }
  // Adds the current topic called `name` to the timeline, and returns its name there.
  env::Task<StatusOr<std::string>> Observe(std::string name);
  // These functions make one attempt, and take names from the timeline. Write() returns the offset after its
  // plain batch.
  env::Task<StatusOr<int64_t>> Write(TopicPartition partition);
  env::Task<Status> Delete(std::string topic);

 private:
  env::Task<void> Repeat(absl::Duration max_pause, std::function<env::Task<void>()> step);
  env::Task<void> Transact(size_t writer);
  env::Task<void> TransactWhileHurried(size_t writer);
  env::Task<void> WriteAndCommit();
  env::Task<void> Recreate();
  env::Task<void> GrowOrTrim();
  TopicPartition DrawPartition(std::vector<std::string> topics) const;
  std::vector<WrittenRecord> DrawRecords(const TopicPartition& partition) const;
  // Adds a plain request to the history, and returns its number.
  int BeginPlain();
  void AcknowledgePlain(int number);
  Transaction& At(int number) { return timeline_.writes.transactions[static_cast<size_t>(number)]; }

  const ClientContext context_;
  Timeline& timeline_;
  Client client_;
  Client admin_;
  std::deque<TransactionalProducer> producers_;
  bool hurried_ = false;
};

}  // namespace dohle::sim::backups
