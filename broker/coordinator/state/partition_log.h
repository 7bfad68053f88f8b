// The interfaces that the server implements for the group coordinator: PartitionLog for __consumer_offsets,
// and TopicLookup for the cluster's topics.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/coordinator/runtime/partition_log.h"
#include "lib/base/uuid.h"

namespace dohle::coordinator {

// Looks up topics in the current cluster metadata. The methods must be thread-safe, and return nullopt for an
// unknown topic.
class TopicLookup {
 public:
  virtual ~TopicLookup() = default;

  struct Topic {
    Uuid id;
    int32_t partition_count = 0;
    bool restoring = false;  // True while a restore may still import offsets for the topic.
  };
  virtual std::optional<Topic> Find(std::string_view name) const = 0;
  virtual std::optional<std::string> NameOf(const Uuid& id) const = 0;
};

}  // namespace dohle::coordinator
