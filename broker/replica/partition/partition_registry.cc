#include "broker/replica/partition/partition_registry.h"

#include <algorithm>
#include <array>
#include <mutex>

#include "absl/container/flat_hash_map.h"
#include "lib/base/check.h"
#include "lib/base/string_map.h"

namespace dohle::replica {

// The partitions of one topic by index. An element is null if this broker has no replica of that partition.
struct PartitionRegistry::Topic {
  std::string name;
  TopicId id;
  std::vector<std::shared_ptr<Partition>> partitions;

  std::shared_ptr<Partition> Find(PartitionIndex index) const {
    if (index < PartitionIndex(0) || static_cast<size_t>(index.value()) >= partitions.size()) return nullptr;
    return partitions[static_cast<size_t>(index.value())];
  }
};

namespace {

// A change copies only the affected shards, so that creating 10,000 topics one by one stays fast.
constexpr size_t kShards = 256;

template <typename Map>
using Shards = std::array<std::shared_ptr<const Map>, kShards>;

size_t ShardOf(std::string_view name) { return std::hash<std::string_view>()(name) % kShards; }
size_t ShardOf(const TopicId& id) { return (id.bytes()[14] ^ id.bytes()[3]) % kShards; }

}  // namespace

struct PartitionRegistry::Table {
  using ByName = StringMap<std::shared_ptr<const Topic>>;
  using ById = absl::flat_hash_map<TopicId, std::shared_ptr<const Topic>>;
  Shards<ByName> by_name;
  Shards<ById> by_id;
  // The first call of Sorted() fills this list. The copy constructor leaves it empty, because a table is
  // copied only in order to be changed.
  mutable std::once_flag sorted_once;
  mutable std::vector<std::shared_ptr<Partition>> sorted;

  Table() = default;
  Table(const Table& other) : by_name(other.by_name), by_id(other.by_id) {}

  // Returns all partitions in the order of All(). The list is cached, because background jobs need it several
  // times a second. Walking through the topics would be slow in a large cluster, where a broker has few
  // partitions of each topic and most entries are null.
  const std::vector<std::shared_ptr<Partition>>& Sorted() const {
    std::call_once(sorted_once, [this] {
      std::vector<const Topic*> topics;
      for (const auto& shard : by_name) {
        if (shard == nullptr) continue;
        for (const auto& [name, topic] : *shard) topics.push_back(topic.get());
      }
      std::ranges::sort(topics, {}, &Topic::name);
      for (const Topic* topic : topics) {
        std::ranges::copy_if(topic->partitions, std::back_inserter(sorted),
                             [](const auto& partition) { return partition != nullptr; });
      }
    });
    return sorted;
  }

  const Topic* Find(std::string_view name) const { return FindIn(by_name, name); }
  const Topic* Find(const TopicId& id) const { return FindIn(by_id, id); }
  template <typename Map, typename Key>
  static const Topic* FindIn(const Shards<Map>& shards, const Key& key) {
    const auto& shard = shards[ShardOf(key)];
    if (shard == nullptr) return nullptr;
    const auto found = shard->find(key);
    return found == shard->end() ? nullptr : found->second.get();
  }

  // Replaces `old` with `topic`. Either of them may be null, but not both.
  void Put(const Topic* old, std::shared_ptr<const Topic> topic) {
    DOHLE_CHECK(old != nullptr || topic != nullptr);
    const Topic& named = old != nullptr ? *old : *topic;
    auto& name_shard = by_name[ShardOf(named.name)];
    auto names = name_shard == nullptr ? std::make_shared<ByName>() : std::make_shared<ByName>(*name_shard);
    auto& id_shard = by_id[ShardOf(named.id)];
    auto ids = id_shard == nullptr ? std::make_shared<ById>() : std::make_shared<ById>(*id_shard);
    if (topic == nullptr) {
      names->erase(named.name);
      ids->erase(named.id);
    } else {
      (*names)[named.name] = topic;
      (*ids)[named.id] = topic;
    }
    name_shard = std::move(names);
    id_shard = std::move(ids);
  }
};

PartitionRegistry::PartitionRegistry() : table_(std::make_shared<const Table>()) {}

std::shared_ptr<Partition> PartitionRegistry::Find(std::string_view topic, PartitionIndex partition) const {
  const auto table = table_.load();
  const Topic* found = table->Find(topic);
  return found == nullptr ? nullptr : found->Find(partition);
}

std::shared_ptr<Partition> PartitionRegistry::Find(const TopicId& topic, PartitionIndex partition) const {
  const auto table = table_.load();
  const Topic* found = table->Find(topic);
  return found == nullptr ? nullptr : found->Find(partition);
}

std::vector<std::shared_ptr<Partition>> PartitionRegistry::All() const {
  return Filter([](const Partition&) { return true; });
}

std::vector<std::shared_ptr<Partition>> PartitionRegistry::Filter(
    absl::FunctionRef<bool(const Partition&)> chosen) const {
  const auto table = table_.load();
  std::vector<std::shared_ptr<Partition>> some;
  for (const auto& partition : table->Sorted()) {
    if (chosen(*partition)) some.push_back(partition);
  }
  return some;
}

void PartitionRegistry::Add(std::vector<std::shared_ptr<Partition>> partitions) {
  auto table = std::make_shared<Table>(*table_.load());
  size_t next = 0;
  while (next < partitions.size()) {
    const TopicId id = partitions[next]->topic_id();
    const Topic* old = table->Find(id);
    auto topic = old == nullptr ? std::make_shared<Topic>() : std::make_shared<Topic>(*old);
    topic->name = partitions[next]->name().topic;
    topic->id = id;
    for (; next < partitions.size() && partitions[next]->topic_id() == id; ++next) {
      const auto index = static_cast<size_t>(partitions[next]->name().partition.value());
      if (topic->partitions.size() <= index) topic->partitions.resize(index + 1);
      DOHLE_CHECK(topic->partitions[index] == nullptr);
      topic->partitions[index] = std::move(partitions[next]);
      ++size_;
    }
    table->Put(old, std::move(topic));
  }
  table_.store(std::move(table));
  added_count_ += partitions.size();
}

void PartitionRegistry::Remove(const std::vector<std::shared_ptr<Partition>>& partitions) {
  auto table = std::make_shared<Table>(*table_.load());
  for (const auto& partition : partitions) {
    const Topic* old = table->Find(partition->topic_id());
    DOHLE_CHECK(old != nullptr && old->Find(partition->name().partition) == partition);
    auto topic = std::make_shared<Topic>(*old);
    topic->partitions[static_cast<size_t>(partition->name().partition.value())] = nullptr;
    --size_;
    const bool any = std::ranges::any_of(topic->partitions, [](const auto& left) { return left != nullptr; });
    table->Put(old, any ? topic : nullptr);
  }
  table_.store(std::move(table));
}

}  // namespace dohle::replica
