// Tracks the topics for which every record that this broker has acknowledged is on its disk, because the
// topic has flush.messages=1. Such a topic loses nothing in a power failure. The topic's configuration after
// the restart does not prove that, because flush.messages may have been set after the lost records were
// written. LossWatcher therefore stores this list on disk, and reads it when the broker starts.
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
  // Adds the topics that an earlier Format() has written into `text`. All other lines of `text` are ignored.
  void Load(std::string_view text);
  // Returns one line for each topic.
  std::string Format() const;
  bool Contains(const TopicId& topic) const { return flushed_.contains(ToString(topic)); }

  // Removes the topics that no longer have flush.messages=1. If `may_add` is true, the method also adds the
  // topics that have this setting. A topic is added only after its records from before the setting have been
  // flushed. `now_ms` is the wall-clock time.
  void Update(const PartitionRegistry& partitions, int64_t now_ms, bool may_add);

 private:
  std::set<std::string> flushed_;             // The ids of the topics.
  std::map<TopicId, int64_t> first_seen_ms_;  // The first time at which each topic was seen with the setting.
};

}  // namespace dohle::replica
