// Maps topics and partition indexes to the partitions that have a replica on this broker.
//
// Lookups may run on any thread. They read an immutable snapshot, so they do not wait while a change is
// prepared. Only the metadata publisher changes the registry, from one coroutine at a time.
#pragma once

#include "broker/replica/partition/partition.h"
#include "lib/base/atomic_shared_ptr.h"

namespace dohle::replica {

class PartitionRegistry {
 public:
  PartitionRegistry();

  // These methods return null if this broker has no replica of the partition.
  std::shared_ptr<Partition> Find(std::string_view topic, PartitionIndex partition) const;
  std::shared_ptr<Partition> Find(const TopicId& topic, PartitionIndex partition) const;

  // Returns all current partitions, sorted by topic name and partition index.
  std::vector<std::shared_ptr<Partition>> All() const;
  // Returns the partitions for which `chosen` returns true, in the same order.
  std::vector<std::shared_ptr<Partition>> Filter(absl::FunctionRef<bool(const Partition&)> chosen) const;
  size_t size() const { return size_.load(std::memory_order_relaxed); }
  // Returns the number of partitions that were ever added. A lookup after this call finds each of those
  // partitions, unless it has been removed since.
  uint64_t added_count() const { return added_count_; }

  // Only the metadata publisher may call these methods. Adding a partition twice or removing an unknown one
  // aborts the process.
  void Add(std::vector<std::shared_ptr<Partition>> partitions);
  void Remove(const std::vector<std::shared_ptr<Partition>>& partitions);

 private:
  struct Topic;
  struct Table;

  AtomicSharedPtr<const Table> table_;
  std::atomic<size_t> size_{0};
  std::atomic<uint64_t> added_count_{0};
};

}  // namespace dohle::replica
