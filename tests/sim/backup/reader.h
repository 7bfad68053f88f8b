// Reads the content of a cluster with the requests of an ordinary client.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "lib/backup/messages.h"
#include "tests/sim/backup/history.h"
#include "tests/sim/client.h"

namespace dohle::sim::backups {

// The time within which every step of the workload must succeed. It is longer than a schedule of faults.
inline constexpr absl::Duration kStepLimit = absl::Minutes(4);

struct ListedTopic {
  TopicId id;
  int32_t partitions = 0;
};
using TopicList = std::map<std::string, ListedTopic>;

// These functions make one attempt.
env::Task<StatusOr<TopicList>> ListTopics(Client* client);
env::Task<StatusOr<backup::Response>> CallBackup(Client* client, backup::Request request);

using Content = std::map<TopicPartition, RestoredPartition>;

// Reads the records of `topics`, and with `with_groups` the offsets of kGroups. It retries until kStepLimit,
// and keeps the first successful response for each part, so it notices a restore that is served too early.
env::Task<StatusOr<Content>> ReadContent(Client* client, TopicList topics, bool with_groups);

// Adds the partitions that `content` has for `topic` to `restored`, with the name that the timeline has for
// the source topic. It does nothing if no client has seen that topic.
void AddTopic(const Timeline& timeline, const Content& content, const std::string& topic,
              const backup::TopicRestore& origin, Restored& restored);

}  // namespace dohle::sim::backups
