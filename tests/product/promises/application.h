// An application that writes to one topic and consumes it in a group, with the default settings of Apache Kafka's
// clients. Its consumers therefore start at the end of a partition for which they find no valid offset. It deviates
// in two ways: it reads with read_committed, and it refreshes its metadata often, except in the producers of
// keyed_producer.h. The class must be used on the first executor of `env`.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "lib/base/xoshiro.h"
#include "tests/product/promises/history.h"
#include "tests/product/promises/keyed_producer.h"
#include "tests/product/promises/writer.h"
#include "tests/sim/groups/membership.h"
#include "tests/sim/shares/consumer.h"
#include "tests/sim/transactions/producer.h"

namespace dohle::product::promises {

enum class GroupKind { kNone, kClassic, kConsumer, kStreams, kShare };

struct ApplicationOptions {
  std::string topic;  // This is also the name of the group.
  bool transactional = false;
  bool old_protocol = false;  // Whether the transactions use the protocol from before KIP-890.
  // Whether each transaction that is aborted first sends an offset of the group AbortedOffsetsGroup().
  bool aborts_offsets = false;
  bool keyed = false;      // Whether the keys repeat.
  bool tombstones = true;  // Whether some keyed records are tombstones.
  // Whether the producers are those of keyed_producer.h. One of them is transactional if `transactional` is set.
  bool ordered = false;
  bool refuses_late_records = false;  // It must match the topic's setting.
  // Whether the application only reads a restored topic from its start, as one of History::restored_groups.
  bool replays = false;
  GroupKind group = GroupKind::kNone;
  bool cooperative = false;  // Whether a classic group rebalances cooperatively.
  // Whether a share group rejects some records and has a dead-letter topic, and whether the letters copy the records.
  bool dead_letters = false;
  bool copies_records = false;
  int members = 1;
  int records_per_batch = 1;  // Each partition gets about one batch in a second.
  bool produces = true;
  // If it is not null, it replaces History::writes. It must outlive the application.
  sim::TransactionHistory* writes = nullptr;
};

// Parses the words of the command `clients`, of which there must be at least one. Returns kInvalidArgument.
StatusOr<ApplicationOptions> ParseApplication(std::span<const std::string> words);

// Returns the group that gets only offsets which are aborted, and so must never have one.
inline std::string AbortedOffsetsGroup(const std::string& topic) { return topic + "-aborted"; }

class Application {
 public:
  // `instance` distinguishes the restarts of an application. `env` and `history` must outlive this object, which
  // must outlive the coroutines of `env`.
  Application(env::Env& env, std::vector<env::Endpoint> bootstrap, History& history,
              ApplicationOptions options, int instance);

  void Start();
  // The clients finish their operations in progress. The consumers then commit and leave their group.
  void StopProducers() { control_.stopping = true; }
  void StopConsumers();
  // The members commit and leave, until StartGroup() starts new ones. Both functions may be called repeatedly.
  void StopGroup();
  void StartGroup();
  // These two stop the clients for good, and remove them from options().
  void EndGroup();
  void EndProducers();
  bool HasMembers() const { return running_members_ > 0; }
  // Returns whether any operation of a client is in progress.
  bool IsBusy() const { return journal_.WaitsSince(kNever); }
  // Stops all clients at once, and ends their waits.
  void Kill();
  // Moves the violations that the reused clients have recorded into the history.
  void Collect();

  const ApplicationOptions& options() const { return options_; }
  // Returns the most partitions that this instance has seen. An instance that started after a restore of the
  // Cluster may have seen fewer than its predecessor.
  int32_t partitions() const { return partitions_; }
  void SetLoad(int records_per_batch);
  // Returns whether the group has a durable position in every partition.
  bool HasStarted() const;
  // Returns whether all operations from before `ms` have ended, the group has received a later record from every
  // partition, and every member has reached its coordinator since the last fault.
  bool WorksSince(int64_t ms) const;

 private:
  struct Consumer {
    sim::groups::Member member;
    sim::Client fetcher;
    std::unique_ptr<sim::groups::Membership> membership;
    int64_t heard_ms = 0;  // When the member sent its last request to which the coordinator has responded.
    bool stopped = false;
    bool stepping = false;  // Whether KeepMembership() runs.
    bool behind = false;    // Whether the last poll has returned old records.
  };

  env::Task<void> WatchTopic();
  void StartKeyedProducers();
  void StartConsumers();
  env::Task<void> CountMember(env::Task<void> member);
  Group& GroupRecord();
  std::vector<sim::WrittenRecord> DrawRecords(int32_t partition);
  env::Task<void> Produce(int32_t index);
  env::Task<void> Transact();
  env::Task<void> KeepMembership(Consumer* consumer);
  env::Task<void> Consume(Consumer* consumer);
  env::Task<bool> Commit(sim::groups::Member* member);
  env::Task<void> Poll(Consumer* consumer, TopicPartition partition, sim::groups::Member::Position position);
  void OnReceived(sim::RecordId id, const TopicPartition& partition);

  History& history_;
  Journal journal_;
  ApplicationOptions options_;
  const std::string name_;
  Xoshiro random_;
  sim::Control control_;
  const sim::ClientContext context_;
  sim::Client metadata_;
  sim::groups::GroupWorkload group_;
  sim::shares::ShareWorkload queue_;
  std::optional<sim::TransactionalProducer> transactions_;
  std::deque<KeyedProducer> keyed_producers_;
  std::deque<Consumer> consumers_;  // It includes the stopped ones.
  std::optional<sim::shares::ShareConsumer> worker_;
  int32_t partitions_ = 0;
  int running_members_ = 0;
  std::map<TopicPartition, int64_t> newest_received_ms_;  // The values are the times of sending.
  bool consuming_ = true;
};

}  // namespace dohle::product::promises
