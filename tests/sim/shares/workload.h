// The state that all clients of the share workload have in common.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/env/sim/sim_world.h"
#include "tests/sim/control.h"
#include "tests/sim/groups/topics.h"
#include "tests/sim/shares/history.h"

namespace dohle::sim::shares {

inline constexpr char kGroupId[] = "queue";
inline constexpr char kGrowingTopic[] = "growing";
inline constexpr char kFixedTopic[] = "fixed";
// The records of this topic are transactional and have keys. Some seeds compact it.
inline constexpr char kKeyedTopic[] = "keyed";

struct ShareWorkload {
  // Returns true with the given probability while the consumers misbehave, and false otherwise.
  bool Misbehave(double chance) { return misbehaving && random.Chance(chance); }
  absl::Duration BetweenMs(int64_t shortest, int64_t longest) {
    return absl::Milliseconds(random.Between(shortest, longest));
  }
  // Returns the name of a topic, or an empty string if the id is not known yet.
  std::string NameOf(const Uuid& topic_id) const {
    for (const auto& [name, id] : topics.ids) {
      if (id == topic_id) return name;
    }
    return "";
  }
  // Records that `client` must not have received `error` for `request`.
  void Violation(const Client& client, std::string_view request, kafka::ErrorCode error) {
    history.violations.push_back(fmt::format("{} of {} failed with {} at {:.3f} s", request, client.id(),
                                             kafka::Name(error),
                                             absl::ToDoubleSeconds(client.now().since_origin())));
  }

  Xoshiro& random;
  // For impatient clients, the node id of a broker is its index plus one.
  std::vector<env::Endpoint> brokers;

  ShareHistory history = {};
  groups::KnownTopics topics = {};
  Control control = {};
  // While this is false, no consumer ends, stalls, loses a response or closes a connection.
  bool misbehaving = false;
  // While this is true, no consumer fetches, so that a backlog builds up.
  bool suspended = false;
  // If this is set, it is called for each record that a consumer acquires.
  std::function<void(const TopicPartition& partition, const std::string& value)> on_delivery = {};
  // If this is set, the consumers reject every seventh offset. It is called when a broker has confirmed a rejection,
  // or the release of a record at the delivery limit.
  std::function<void(const TopicPartition& partition, int64_t offset, const std::string& value)> on_given_up =
      {};

  std::string group = kGroupId;
  std::set<std::string> all_topics = {kGrowingTopic, kFixedTopic, kKeyedTopic};
  ClientKind kind = ClientKind::kImpatient;
};

}  // namespace dohle::sim::shares
