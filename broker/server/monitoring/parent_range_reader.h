// Finds out whether a group that has not reached a barrier (lib/kafka/key_order.h) has any record left to read below
// it. A consumer does not commit transaction markers, aborted records or deleted records, so its offset alone may never
// reach the barrier. A new group may also have started behind the barrier. The class is thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <tuple>
#include <vector>

#include "broker/coordinator/state/partition_log.h"
#include "broker/server/monitoring/group_lag_monitor.h"

namespace dohle::server {

class ParentRangeReader {
 public:
  // All arguments must outlive this object, which must outlive the environment's Stop(). No other code may call
  // `monitor.Measure()`.
  ParentRangeReader(env::Executor& executor, const metadata::MetadataCache& metadata,
                    GroupLagMonitor& monitor)
      : executor_(executor), metadata_(metadata), monitor_(monitor) {}

  // Returns true if `range` is known to hold no record for a consumer. Otherwise it has the range read in the
  // background, unless a shorter range before the same barrier is read instead.
  bool HoldsNoRecord(const coordinator::ParentRange& range);
  // Implements TopicLookup::FindStart().
  void FindStart(std::shared_ptr<coordinator::GroupStart> search) {
    env::Spawn(executor_, Search(std::move(search)));
  }

 private:
  using Barrier = std::tuple<Uuid, int32_t, int64_t>;  // The topic, the partition and the offset.

  env::Task<void> Search(std::shared_ptr<coordinator::GroupStart> search);
  env::Task<void> ReadRequested();
  // Stores the findings of `lag`, in which the group `groups[i]` stands for `ranges[i]`.
  void StoreFindings(const std::vector<coordinator::ParentRange>& ranges,
                     const std::vector<std::string>& groups, const kafka::lag::LagSnapshot& lag);

  env::Executor& executor_;
  const metadata::MetadataCache& metadata_;
  GroupLagMonitor& monitor_;

  std::mutex mutex_;
  std::map<Barrier, int64_t> empty_from_;  // The lowest position from which no record precedes the barrier.
  std::map<Barrier, coordinator::ParentRange> requested_;
  bool reading_ = false;
};

}  // namespace dohle::server
