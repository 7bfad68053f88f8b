// ShardSet holds one ShardDriver for each partition of a coordinator's internal topic, and finds the driver
// that is responsible for a key such as a group ID. Resize() must always be called on the same thread. The
// other methods are thread-safe, and the drivers that they return stay valid for the lifetime of the set.
#pragma once

#include <memory>
#include <vector>

#include "broker/coordinator/runtime/shard_driver.h"
#include "lib/base/atomic_shared_ptr.h"
#include "lib/kafka/group_partition.h"

namespace dohle::coordinator {

template <typename Shard>
class ShardSet {
 public:
  using Driver = ShardDriver<Shard>;
  using Drivers = std::vector<Driver*>;  // Indexed by partition.

  // The timers of shard i run on executors[i % executors.size()]. Call Resize() before any other method.
  ShardSet(const ShardParts& parts, std::vector<env::Executor*> executors, typename Driver::Factory new_shard)
      : parts_(parts), executors_(std::move(executors)), new_shard_(std::move(new_shard)) {
    DOHLE_CHECK(!executors_.empty());
  }
  ~ShardSet() {
    for (const auto& driver : created_) driver->Stop();
  }

  // Sets the number of shards. This changes the shard of most keys, so no shard may be loaded.
  void Resize(int32_t partitions) {
    DOHLE_CHECK(partitions > 0);
    auto drivers = std::make_shared<Drivers>();
    for (size_t i = 0; i < static_cast<size_t>(partitions); ++i) {
      if (i == created_.size()) {
        const PartitionIndex partition(static_cast<int32_t>(i));
        created_.push_back(
            std::make_shared<Driver>(partition, parts_, *executors_[i % executors_.size()], new_shard_));
      }
      drivers->push_back(created_[i].get());
    }
    current_.store(std::move(drivers));
  }

  std::shared_ptr<const Drivers> All() const { return current_.load(); }

  // Returns null if there is no such partition.
  Driver* Find(PartitionIndex partition) const {
    const std::shared_ptr<const Drivers> all = All();
    const auto index = static_cast<size_t>(partition.value());
    return index < all->size() ? (*all)[index] : nullptr;
  }

  Driver& For(std::string_view key) const {
    const std::shared_ptr<const Drivers> all = All();
    const PartitionIndex partition = kafka::PartitionForGroup(key, static_cast<int32_t>(all->size()));
    return *(*all)[static_cast<size_t>(partition.value())];
  }

 private:
  const ShardParts parts_;
  const std::vector<env::Executor*> executors_;
  const typename Driver::Factory new_shard_;
  // All drivers that were ever created. A driver that is no longer in `current_` may still have requests in
  // progress.
  std::vector<std::shared_ptr<Driver>> created_;
  AtomicSharedPtr<const Drivers> current_;
};

}  // namespace dohle::coordinator
