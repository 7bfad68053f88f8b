// Tracks the topics whose replicas on this broker confirm only records that are on the disk, because they have
// flush.messages=1. The setting alone does not prove that after a power failure, because it may be newer than the
// lost records. The owner therefore stores the list on the disk.
//
// The class does no I/O, and it is not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "broker/replica/partition/partition_registry.h"

namespace dohle::replica {

class FlushedTopics {
 public:
  // Adds the topics in `text`, which has the result of an earlier Format() among its lines.
  void Load(std::string_view text);
  // Returns one line for each topic.
  std::string Format() const;
  bool Contains(const TopicId& topic) const { return flushed_.contains(ToString(topic)); }

  // Removes the topics that no longer have the setting. If `may_add` is true, it adds those that have it once their
  // earlier records are flushed. `now_ms` is the wall time.
  void Update(const PartitionRegistry& partitions, int64_t now_ms, bool may_add);

 private:
  std::set<std::string> flushed_;             // The ids of the topics.
  std::map<TopicId, int64_t> first_seen_ms_;  // The first time at which each topic was seen with the setting.
};

}  // namespace dohle::replica
