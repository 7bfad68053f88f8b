// Counts the consumers of each partition of the topics that have grown, whether or not they belong to a group. A reader
// that lists the partitions only once never fetches the new ones, and has no lag there. The operator finds it by adding
// up the counts of all brokers (see lib/kafka/growth_obstacle.h).
//
// The class is thread-safe. A connection reports only every few seconds, and not at all while no topic has grown.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "broker/server/fetch/fetch_session.h"

namespace dohle::server {

class GrownTopicReaders {
 public:
  static constexpr absl::Duration kReportInterval = absl::Seconds(5);
  static constexpr absl::Duration kReaderLifetime =
      absl::Seconds(15);  // A reader counts this long after its report.
  static constexpr absl::Duration kTopicLifetime =
      absl::Hours(24);  // A topic is watched this long after its growth.
  // Beyond this many pairs of a connection and a partition, the counts would be incomplete, so all topics are forgotten.
  static constexpr size_t kMaxEntries = 50'000;

  // Each connection owns one of these, which holds the time of its next report. Its readers end when it is destroyed.
  using Connection = std::shared_ptr<env::MonotonicTime>;

  struct Counts {
    std::string topic;
    TopicId id;
    int32_t partitions_before = 0;  // The number of partitions before the first growth that is being watched.
    std::map<std::pair<int32_t, std::string>, int64_t> readers;  // The keys are a partition and a client.
  };

  // Starts to watch a topic that has just grown from `partitions_before`.
  void OnGrowth(const TopicId& id, const std::string& topic, int32_t partitions_before,
                env::MonotonicTime now);

  // Returns whether the consumer on `connection`, which may be null, should call Report().
  bool WantsReport(const Connection& connection, env::MonotonicTime now) const {
    return watching_.load(std::memory_order_relaxed) && (connection == nullptr || now >= *connection);
  }
  // Records that `client` is fetching `partitions`. It ignores the topics that `may_read` rejects.
  void Report(Connection& connection, std::string client, const std::vector<FetchPartitionKey>& partitions,
              absl::FunctionRef<bool(std::string_view topic)> may_read, env::MonotonicTime now);

  // Returns the counts of all topics that are being watched, which may include deleted ones.
  std::vector<Counts> Count(env::MonotonicTime now);

 private:
  struct Topic {
    TopicId id;
    int32_t partitions_before = 0;
    env::MonotonicTime until;
  };
  struct Reader {
    std::string client;
    std::map<std::pair<TopicId, int32_t>, env::MonotonicTime> until;  // The keys are a topic and a partition.
  };

  // The caller must hold `mutex_`.
  void Expire(env::MonotonicTime now);

  std::atomic<bool> watching_ = false;
  std::mutex mutex_;
  std::map<std::string, Topic, std::less<>> topics_;
  std::map<TopicId, std::string> names_;  // The names of `topics_`.
  std::map<std::weak_ptr<env::MonotonicTime>, Reader, std::owner_less<>> readers_;
  size_t entries_ = 0;
  env::MonotonicTime next_expiry_;
};

}  // namespace dohle::server
