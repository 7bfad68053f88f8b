// The interfaces through which consumer, share and streams groups read the cluster metadata. The server implements
// them.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "broker/coordinator/state/group_config.h"
#include "broker/coordinator/state/partition_log.h"

namespace dohle::coordinator {

enum class GroupType : uint8_t;

// An immutable view of the topics. All methods are thread-safe.
class TopicSnapshot : public TopicLookup {
 public:
  // Returns the offset in the metadata log that the snapshot reflects.
  virtual int64_t offset() const = 0;
  // Returns the names of all topics in any order. They are valid as long as the snapshot exists.
  virtual std::vector<std::string_view> Names() const = 0;
  // Returns the hash of the topic, including the racks of its replicas (KIP-1101). The topic must exist.
  virtual int64_t TopicHash(std::string_view name) const = 0;
};

// All methods must be thread-safe and must not block, because they are called in the lanes of the shards.
class ConsumerMetadata {
 public:
  virtual ~ConsumerMetadata() = default;

  // Returns a number that grows after a topic was created, deleted or given more partitions, after an ACL has
  // changed, and after a result of SettingsOf() has changed. The change must be visible before the number grows.
  // Every heartbeat calls this method. A new number makes each group look up its topics and match its regular
  // expressions again, so it should not grow for other changes, such as those of leaders.
  virtual uint64_t version() const = 0;
  virtual std::shared_ptr<const TopicSnapshot> Topics() const = 0;
  // Returns the broker's settings, overridden by the configuration of the group and clamped to the broker's limits.
  // `type` must not be kClassic.
  virtual GroupSettings SettingsOf(GroupType type, std::string_view group_id) const = 0;
};

}  // namespace dohle::coordinator
