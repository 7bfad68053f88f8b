#include "broker/server/fetch/grown_topic_readers.h"

namespace dohle::server {

void GrownTopicReaders::OnGrowth(const TopicId& id, const std::string& topic, int32_t partitions_before,
                                 env::MonotonicTime now) {
  const std::lock_guard lock(mutex_);
  Expire(now);
  Topic& watched = topics_[topic];
  if (watched.id != id) {
    names_.erase(watched.id);
    watched = {id, partitions_before, now};
  }
  watched.until = now + kTopicLifetime;
  names_[id] = topic;
  watching_ = true;
}

void GrownTopicReaders::Report(Connection& connection, std::string client,
                               const std::vector<FetchPartitionKey>& partitions,
                               absl::FunctionRef<bool(std::string_view topic)> may_read,
                               env::MonotonicTime now) {
  if (connection == nullptr) connection = std::make_shared<env::MonotonicTime>();
  *connection = now + kReportInterval;
  const std::lock_guard lock(mutex_);
  if (now >= next_expiry_) Expire(now);
  Reader& reader = readers_[connection];
  reader.client = std::move(client);
  for (const FetchPartitionKey& key : partitions) {
    const auto name = names_.find(key.topic_id);
    const auto topic = topics_.find(name == names_.end() ? key.topic : name->second);
    if (topic == topics_.end() || !may_read(topic->first)) continue;
    const std::pair partition(topic->second.id, key.partition.value());
    const auto [entry, is_new] = reader.until.try_emplace(partition, now);
    // A consumer may fetch its partitions in turn, so it reports again until it repeats one.
    if (entry->second + kReportInterval <= now + kReaderLifetime) *connection = now;
    entry->second = now + kReaderLifetime;
    entries_ += is_new ? 1 : 0;
    if (entries_ <= kMaxEntries) continue;
    topics_.clear();
    names_.clear();
    readers_.clear();
    return Expire(now);
  }
}

void GrownTopicReaders::Expire(env::MonotonicTime now) {
  next_expiry_ = now + kReportInterval;
  std::erase_if(topics_, [now](const auto& entry) { return entry.second.until <= now; });
  std::erase_if(names_, [this](const auto& entry) { return !topics_.contains(entry.second); });
  watching_ = !topics_.empty();
  entries_ = 0;
  for (auto& [connection, reader] : readers_) {
    if (connection.expired()) reader.until.clear();
    std::erase_if(reader.until, [&](const auto& entry) {
      return entry.second <= now || !names_.contains(entry.first.first);
    });
    entries_ += reader.until.size();
  }
  std::erase_if(readers_, [](const auto& entry) { return entry.second.until.empty(); });
}

std::vector<GrownTopicReaders::Counts> GrownTopicReaders::Count(env::MonotonicTime now) {
  const std::lock_guard lock(mutex_);
  Expire(now);
  std::vector<Counts> counts;
  std::map<TopicId, size_t> indexes;
  for (const auto& [name, topic] : topics_) {
    indexes[topic.id] = counts.size();
    counts.push_back({name, topic.id, topic.partitions_before, {}});
  }
  for (const auto& [connection, reader] : readers_) {
    for (const auto& [partition, until] : reader.until)
      ++counts[indexes.at(partition.first)].readers[{partition.second, reader.client}];
  }
  return counts;
}

}  // namespace dohle::server
