// ShareLeader delivers the records of one partition that this broker leads to one share group (KIP-932). It is the
// driver of a share::SharePartition: it loads the state, reads the log, performs the writes, ends the locks and has
// the dead letters written.
//
// A leader is retired when its state is no longer valid, for example because the leadership has moved. It also retires
// when no session uses it and all its changes and dead letters are stored. A later request then creates a new one.
//
// The methods may be called on any executor, but not from inside a lane.
#pragma once

#include <algorithm>
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "broker/replica/partition/partition.h"
#include "broker/server/fetch/remote_reads.h"
#include "broker/server/share_fetch/share_metrics.h"
#include "broker/server/share_fetch/share_settings.h"
#include "broker/server/share_fetch/waiting_fetches.h"
#include "lib/base/mutex.h"
#include "lib/env/auto_reset_event.h"
#include "lib/env/lane.h"
#include "lib/env/running_tasks.h"

namespace dohle::server {

class DeadLetterWriter;

// The components that all leaders of a broker use. The references must stay valid until the leaders have stopped.
struct ShareLeaderContext {
  static constexpr int64_t kDefaultMaxMemoryBytes = int64_t{512} << 20;

  NodeId node_id;
  const env::Clock& clock;
  share::SharePersister& persister;
  DeadLetterWriter& dead_letters;
  // Returns the offset of the first record whose timestamp is at least `timestamp_ms`, or kNoOffset if none is.
  std::function<env::Task<StatusOr<Offset>>(TopicPartition, int64_t timestamp_ms)> find_offset;
  // From half of this memory on, each leader has only a few records in flight, so that no group can take all of it.
  // Beyond the limit, the leaders start no further deliveries.
  int64_t max_memory_bytes = kDefaultMaxMemoryBytes;
  std::atomic<int64_t> memory_bytes = 0;
};

// The memory that the clients at one address hold, in bytes.
struct ShareClient {
  int32_t address_hash = 0;  // See share::ShareState. It does not change once the object is shared.
  std::atomic<int64_t> session_bytes = 0;
  std::atomic<int64_t> delivery_bytes = 0;  // The memory of the leaders that these clients have started.
};

// Returns the memory that counts against ShareLeaderContext::max_memory_bytes for the leaders of `client`. One address
// reaches that limit with three quarters of it.
inline int64_t DeliveryBytesFor(const ShareLeaderContext& context, const ShareClient& client) {
  return std::max(context.memory_bytes.load(), client.delivery_bytes / 3 * 4);
}

// The limits of one attempt to acquire records from a share partition.
struct ShareRead {
  share::AcquireOptions options;
  uint64_t ticket = 0;  // The result of ShareLeader::Attach().
  uint64_t max_bytes = 0;
  uint64_t min_bytes = 0;      // Nothing is acquired if the log has fewer bytes to deliver.
  bool min_one_batch = false;  // If true, the first batch may exceed `max_bytes`.
};

struct ShareDelivery {
  kafka::ErrorCode error = kafka::ErrorCode::kNone;  // It is an error that clients expect in a fetch.
  std::vector<share::AcquiredRange> ranges;
  env::FileSlice records;       // The whole batches that hold `ranges`.
  uint64_t withheld_bytes = 0;  // The bytes that were found, but were fewer than ShareRead::min_bytes.
  // True if another attempt may acquire records at once. A request that makes none must call WaitingFetches::WakeOne().
  bool has_more = false;
};

// The result of ShareLeader::Acknowledge().
struct PendingAcknowledgement {
  share::AcknowledgeResult result;
  // If it is not null, it receives the final error once the write has ended. NOT_LEADER_OR_FOLLOWER means
  // that the leader has retired, for any reason. Any other error leaves the records with the member, which may
  // acknowledge them again. After either kind of error, the write may have taken effect nevertheless.
  std::shared_ptr<env::OneShot<kafka::ErrorCode>> written;
};

class ShareLeader {
 public:
  // `settings` decide the start offset if the share partition has none. The leader charges its memory to `client`.
  // Nothing happens until Run() is called.
  ShareLeader(ShareLeaderContext& context, share::SharePartitionKey key,
              std::shared_ptr<replica::Partition> partition, const ShareSettings& settings,
              std::shared_ptr<DeliverySeries> series, std::shared_ptr<ShareClient> client);

  // Loads the state, and then performs the background work until the leader has retired. Call it once.
  env::Task<void> Run();
  // Ends Run() soon. Waiting fetches get `error`, which may be kNone. A fetch must then respond as soon as it sees
  // retired(), so that the next request finds the new leader. Only the first call has an effect.
  void Retire(kafka::ErrorCode error);

  // Registers a session, and returns a ticket for its reads. Returns nullopt if the leader has retired.
  //
  // An administrator may have replaced the state since it was loaded, if only the sessions of former members were left.
  // A ticket therefore acquires nothing until the leader has compared its state with that of the share coordinator.
  // A leader that is in use repeats this comparison whenever it has not reached the coordinator for five seconds.
  std::optional<uint64_t> Attach();
  // Reverts Attach(), and releases the records of `member` in the background unless it is kNoMember.
  void Detach(share::MemberHandle member);

  // Acquires records, and never waits for more. The result is empty while the state is loading.
  env::Task<ShareDelivery> Acquire(const ShareRead& read, const ShareSettings& settings, RemoteReads& remote);
  // Reverts an acquisition whose records will not be sent.
  env::Task<void> UndoAcquire(share::MemberHandle member, std::span<const share::AcquiredRange> ranges);
  // Counts the redeliveries among records that are being sent.
  void CountSent(std::span<const share::AcquiredRange> ranges);
  // Applies well-formed acknowledgements, and starts their write.
  env::Task<PendingAcknowledgement> Acknowledge(share::MemberHandle member,
                                                std::span<const share::AcknowledgementBatch> batches,
                                                const ShareSettings& settings);

  const share::SharePartitionKey& key() const { return key_; }
  const std::shared_ptr<replica::Partition>& partition() const { return partition_; }
  bool retired() const { return retired_; }
  // Returns the queue in which requests wait for the records of this leader.
  WaitingFetches& waiting() { return *waiting_; }

 private:
  using Confirmations = std::vector<std::shared_ptr<env::OneShot<kafka::ErrorCode>>>;

  // Each of these steps of Run() retires the leader if that is necessary.
  env::Task<void> Load();
  env::Task<StatusOr<Offset>> ResetOffset(const replica::PartitionSummary& log);
  // Returns false if the share coordinator has not responded.
  env::Task<bool> Verify(uint64_t ticket);
  env::Task<void> Write(share::ShareState update, Confirmations confirmations);
  // This step runs beside the others, so that a slow dead-letter topic delays no acknowledgement.
  env::Task<void> WriteDeadLetters(std::vector<share::DeadLetterRange> ranges, env::RunningTasks::Hold);
  // Returns the newest ticket and the members that have left. It retires an unused leader if `is_idle` is true.
  std::pair<uint64_t, std::vector<share::MemberHandle>> TakeSessionChanges(bool is_idle);

  // The following methods run in the lane.
  std::optional<share::ReadPlan> Plan(share::AcquireOptions& options) const;
  // Returns false, and retires the leader, if another broker may have led the partition since the state was loaded.
  bool FollowLeadership(const replica::FetchedPartition& fetched);
  // Publishes a change of `state_` to the metrics, the waiting fetches and Run().
  void Settle();
  void Account(int64_t bytes, int64_t in_flight_records);
  int64_t NowMs() const { return context_.clock.Now().nanoseconds() / 1'000'000; }

  ShareLeaderContext& context_;
  const share::SharePartitionKey key_;
  const std::shared_ptr<replica::Partition> partition_;
  const ShareSettings initial_settings_;
  const std::shared_ptr<DeliverySeries> series_;
  const std::shared_ptr<ShareClient> client_;
  const std::shared_ptr<WaitingFetches> waiting_ = std::make_shared<WaitingFetches>();
  env::AutoResetEvent wake_;  // It wakes Run().
  std::atomic<bool> retired_ = false;
  env::RunningTasks letter_task_;

  // A session ends in a destructor, which cannot wait for the lane.
  Mutex mutex_;  // It guards the next four members and the changes of `retired_`.
  int sessions_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t last_ticket_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<share::MemberHandle> departed_ ABSL_GUARDED_BY(mutex_);
  kafka::ErrorCode error_ = kafka::ErrorCode::kNone;  // It is constant once the leader has retired.

  env::Lane lane_;  // It guards the remaining members.
  std::optional<share::SharePartition> state_;
  LeaderEpoch leader_epoch_ = kNoLeaderEpoch;
  uint64_t verified_ticket_ = 0;
  int64_t stale_at_ms_ = 0;      // From this time on, the state needs a verification before its next write.
  Confirmations confirmations_;  // They wait for the next write.
  int64_t wake_at_ms_ = 0;  // The time at which Run() looks at the state again, even without a notification.
  uint64_t bytes_per_offset_ = 1024;  // An estimate from the last read.
  // The values at the last call of Settle().
  bool could_deliver_ = false;
  int64_t available_records_ = 0;
  int64_t in_flight_records_ = 0;
  int64_t memory_bytes_ = 0;
};

}  // namespace dohle::server
