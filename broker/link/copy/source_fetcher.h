// Fetches partitions from one broker of the source over one connection, as a consumer that reads uncommitted records.
//
// Each partition's CopyState turns the responses into steps, which the partition's own coroutine performs. The next
// request is in flight meanwhile, but the one after it waits for those steps. That bounds the memory, and the distance
// to the followers. Everything runs on one executor.
#pragma once

#include <array>
#include <deque>
#include <map>
#include <memory>
#include <string>

#include "broker/link/copy/copy_state.h"
#include "broker/link/source_access.h"
#include "broker/replica/fetcher/fetch_plan.h"
#include "broker/replica/fetcher/replication_quota.h"
#include "lib/env/auto_reset_event.h"
#include "lib/env/running_tasks.h"

namespace dohle::link {

// The part of a mirror's partition that a fetcher works with.
struct FetchedMirror {
  struct Delivery {
    CopyStep step;
    std::shared_ptr<const std::string> response;  // It owns the batches, which the receiver may change.
    env::RunningTasks::Hold hold;                 // The receiver must release it soon.
  };

  CopyState state;
  std::shared_ptr<const Mirror> mirror = nullptr;
  std::shared_ptr<replica::Partition> partition = nullptr;
  Offset committed = kNoOffset;  // The local high watermark after the last step.
  // True if an election may have chosen a replica that lacks what Mirror::complete_ms promises.
  bool outdated = false;
  // Mirror::complete_ms holds only up to this wall time, which is not negative.
  int64_t max_complete_ms = INT64_MAX;
  std::deque<Delivery> deliveries = {};
  env::AutoResetEvent wake = {};
  // Partitions share a fetcher only within a group. An unreadable response splits its group, to isolate the cause.
  int group = 1;
};

// The state that all fetchers of a broker share. It must outlive them.
struct SourceFetchContext {
  int64_t NowMs() const { return executor.clock().Now().nanoseconds() / 1'000'000; }

  env::Executor& executor;
  SourceAccess& source;
  size_t max_response_bytes;
  replica::ReplicationQuota quota{replica::ReplicationQuota::Side::kFollower, kNoNode};
  int64_t fetchers = 0;
};

class SourceFetcher {
 public:
  // `has_ids` states whether the source has reported topic ids.
  SourceFetcher(SourceFetchContext& context, env::Endpoint broker, bool has_ids);

  // Fetches until a request fails or the last partition has been removed. The partitions then receive the error.
  static env::Task<void> Run(std::shared_ptr<SourceFetcher> self, env::RunningTasks::Hold);
  bool closed() const { return closed_; }

  // Starts fetching for `mirror`, which must call Remove() before it is destroyed. `id` and `epoch` are the source's.
  // Returns false if another mirror has the same id.
  bool Add(FetchedMirror& mirror, TopicId id, LeaderEpoch epoch);
  // Does nothing if the fetcher has already removed `mirror`, which it does with an error or a problem.
  void Remove(FetchedMirror& mirror);
  // Tells the state of `mirror` for how long the session has shown no change.
  void Confirm(FetchedMirror& mirror) const { mirror.state.OnUnchanged(confirmed_ms_); }

 private:
  using Key = replica::TopicIdPartition;
  using Reply = kafka::client::DecodedResponse<kafka::FetchResponse>;

  env::Task<StatusOr<Reply>> Send(kafka::FetchRequest request);
  // Takes the bytes out of `reply`. They and the decoded message count against the budget while the result exists.
  std::shared_ptr<const std::string> Keep(Reply& reply) const;
  env::Task<Status> FetchAll();
  // Fetches stalled partitions one at a time. A shared response omits a large batch, and cannot prove a gap.
  env::Task<Status> Probe();
  void Handle(const Key& key, const kafka::FetchResponse::PartitionData& data,
              const std::shared_ptr<const std::string>& response, int64_t sent_ms, bool alone);
  void Deliver(FetchedMirror& mirror, CopyStep step, std::shared_ptr<const std::string> response);

  SourceFetchContext& context_;
  const bool has_ids_;
  kafka::client::NodeClient client_;
  replica::FetchPlan plan_;
  std::map<Key, FetchedMirror*> mirrors_;
  std::map<const FetchedMirror*, Key> keys_;
  // Requests before version 13 name the topics. Without an id in the source, the plan uses that of the first mirror.
  std::map<std::string, TopicId, std::less<>> ids_;
  std::map<TopicId, std::string> names_;
  std::array<env::RunningTasks, 2> writing_;  // They count the steps of the last two responses.
  size_t turn_ = 0;
  int64_t confirmed_ms_ = INT64_MIN;
  int64_t next_probe_ms_ = 0;
  Key last_probed_;
  bool used_ = false;
  bool behind_ = false;  // True if the last response has left a partition behind.
  bool closed_ = false;
};

}  // namespace dohle::link
