// The interfaces that the server implements for the group coordinator: PartitionLog for __consumer_offsets,
// and TopicLookup for the cluster's topics.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/runtime/partition_log.h"
#include "lib/base/uuid.h"
#include "lib/kafka/key_order.h"

namespace dohle::coordinator {

// The offsets of a parent from a group's position up to a barrier, which is not included.
struct ParentRange {
  std::string topic;
  Uuid topic_id;
  int32_t partition = 0;
  int64_t position = 0;
  int64_t barrier = 0;
};

// The search for the offsets at which a new group starts in a topic. See kafka::StartOfLatestGroup().
struct GroupStart {
  std::string topic;
  Uuid topic_id;
  std::vector<uint32_t> clients;
  int64_t running_since_ms = 0;
  std::optional<int64_t> joined_ms;  // It is absent if the members are not about to look up their offsets.

  // The results may only be read when this is true.
  std::atomic<bool> done = false;
  // The start of each partition, or nothing unless the group has started at the end.
  std::vector<int64_t> offsets;
  // For each partition, the lowest offset that a member has looked up since `running_since_ms`, or 0.
  std::vector<int64_t> lowest_lookups;
};

// Looks up topics in the current cluster metadata. The methods must be thread-safe, and return nullopt for an
// unknown topic. Two calls can see different metadata, so a decision that needs several lookups must use Pin().
class TopicLookup {
 public:
  virtual ~TopicLookup() = default;

  struct Topic {
    Uuid id;
    int32_t partition_count = 0;
    bool restoring = false;        // True while a restore may still import offsets for the topic.
    bool may_be_replaced = false;  // True if a restore has announced that it will replace the topic.
    bool keeps_key_order = false;  // True if FindOrdered() finds the topic.
    bool mirror = false;           // True while the link copies the topic from another cluster.
    bool linked = false;           // True if the topic is a mirror, or was one.
  };
  virtual std::optional<Topic> Find(std::string_view name) const = 0;
  virtual std::optional<std::string> NameOf(const Uuid& id) const = 0;
  // Returns the wall time at which a mirror became writable, or nullopt for any other topic. It is slower than Find().
  virtual std::optional<int64_t> PromotionTimeMs(std::string_view /*name*/) const { return std::nullopt; }

  struct OrderedTopic : Topic {
    kafka::KeyGrowths growths;
  };
  // Finds only the topics that keep the order of their keys. Its cost grows with the number of partitions.
  virtual std::optional<OrderedTopic> FindOrdered(std::string_view /*name*/) const { return std::nullopt; }
  // Returns true if the range is known to hold only transaction markers, aborted records and deleted records. It does
  // not wait for the partition's leader, so a later call may know more.
  virtual bool HoldsNoRecord(const ParentRange& /*range*/) const { return false; }
  // Completes `search` in the background, after the members have had time to look up their first offsets.
  virtual void FindStart(std::shared_ptr<GroupStart> search) const { search->done = true; }

  // Returns a lookup whose results never change. It must not outlive this object. The default implementation returns
  // this object itself, so a lookup whose results can change concurrently must override it.
  virtual std::shared_ptr<const TopicLookup> Pin() const { return {std::shared_ptr<const void>(), this}; }
};

}  // namespace dohle::coordinator
