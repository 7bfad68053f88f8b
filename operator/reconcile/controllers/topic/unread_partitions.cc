#include "operator/reconcile/controllers/topic/unread_partitions.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "operator/reconcile/common/message_text.h"

namespace dohle::reconcile {
namespace {

using ConnectionsByPartition = std::map<int32_t, int64_t>;

// Returns the lowest partition P >= `first_new` such that P and all later partitions have fewer connections
// than every partition before P. Returns nothing if there is no such partition.
std::optional<int32_t> FirstUnread(const ConnectionsByPartition& connections, int32_t first_new,
                                   int32_t partitions) {
  if (first_new <= 0 || std::ssize(connections) < first_new) return std::nullopt;
  const auto count = [&connections](int32_t partition) {
    const auto found = connections.find(partition);
    return found == connections.end() ? 0 : found->second;
  };
  std::vector<int64_t> most_from(static_cast<size_t>(partitions) + 1);
  for (auto i = static_cast<size_t>(partitions); i > 0; --i)
    most_from[i - 1] = std::max(most_from[i], count(static_cast<int32_t>(i - 1)));
  int64_t fewest_before = INT64_MAX;
  for (int32_t partition = 1; partition < partitions; ++partition) {
    fewest_before = std::min(fewest_before, count(partition - 1));
    if (partition >= first_new && fewest_before > most_from[static_cast<size_t>(partition)]) return partition;
  }
  return std::nullopt;
}

std::string FindUnreadPartitions(const ClusterSample& sample, const std::string& topic, int32_t partitions) {
  constexpr size_t kMaxNamedReaders = 5;
  int32_t first_new = 0;
  ConnectionsByPartition all;
  std::map<std::string, ConnectionsByPartition> by_client;
  for (const auto& [host, broker] : sample.brokers) {
    const auto grown = broker.page->grown_topics.find(topic);
    if (grown == broker.page->grown_topics.end()) return "";
    first_new = std::max(first_new, grown->second.partitions_before);
    for (const auto& [client, connections] : grown->second.connections) {
      for (const auto& [partition, count] : connections) {
        all[partition] += count;
        by_client[client][partition] += count;
      }
    }
    // With spec.preserveKeyOrder, the brokers withhold the new partitions from a group until it has caught up
    // on the old ones. That is no fault of the consumer, and status.keyOrder already names the group.
    const auto order = broker.page->key_orders.find(topic);
    if (order != broker.page->key_orders.end() && !order->second.withheld.empty()) return "";
  }
  const std::optional<int32_t> first_unread = FirstUnread(all, first_new, partitions);
  if (!first_unread) return "";
  std::vector<std::string> readers;
  for (const auto& [client, connections] : by_client) {
    if (readers.size() < kMaxNamedReaders && FirstUnread(connections, first_new, partitions))
      readers.push_back(StatusText(client));
  }
  return fmt::format(
      "Topic {} has grown to {} partitions, but {} only the first {}, and misses the records of the others. "
      "Restart that consumer, or make it discover new partitions.",
      topic, partitions,
      readers.empty() ? "a consumer reads" : fmt::format("the consumer {} reads", fmt::join(readers, " or ")),
      *first_unread);
}

}  // namespace

std::optional<std::string> UnreadPartitions::Check(const ClusterSample& sample, const std::string& topic,
                                                   int32_t partitions) {
  // An entry that has not been seen for this long is dropped. That also removes the entries of deleted
  // topics.
  constexpr absl::Duration kMaxGap = absl::Hours(1);
  std::string message = FindUnreadPartitions(sample, topic, partitions);
  if (message.empty()) {
    findings_.erase(topic);
    return message;
  }
  std::erase_if(findings_, [&](const auto& entry) { return sample.time - entry.second.last > kMaxGap; });
  Finding& finding = findings_.try_emplace(topic, Finding{sample.time, sample.time}).first->second;
  finding.last = sample.time;
  if (finding.last - finding.first < kConfirmation) return std::nullopt;
  return message;
}

}  // namespace dohle::reconcile
