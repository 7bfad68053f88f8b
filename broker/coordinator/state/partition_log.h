// The interfaces that the server implements for the group coordinator: PartitionLog for __consumer_offsets,
// and TopicLookup for the cluster's topics.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/coordinator/runtime/partition_log.h"
#include "lib/base/uuid.h"

namespace dohle::coordinator {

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
  };
  virtual std::optional<Topic> Find(std::string_view name) const = 0;
  virtual std::optional<std::string> NameOf(const Uuid& id) const = 0;
  // Returns a lookup whose results never change. It must not outlive this object. The default implementation returns
  // this object itself, so a lookup whose results can change concurrently must override it.
  virtual std::shared_ptr<const TopicLookup> Pin() const { return {std::shared_ptr<const void>(), this}; }
};

}  // namespace dohle::coordinator
