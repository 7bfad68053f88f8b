// An implementation of ConsumerMetadata for tests, whose topics and settings the test sets. It also serves as the
// TopicLookup of a shard. The class is not thread-safe.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "broker/coordinator/assignors/metadata_hash.h"
#include "broker/coordinator/state/consumer_metadata.h"

namespace dohle::coordinator {

class FakeConsumerMetadata final : public ConsumerMetadata, public TopicLookup {
 public:
  // Creates the topic or changes its size. Topics get ascending IDs in the order of their creation. A topic with
  // zero partitions is deleted.
  void SetTopic(const std::string& name, int32_t partitions, bool restoring = false) {
    ++version_;
    Topic& topic = current_.topics.try_emplace(name, Topic{Uuid(7, version_), 0}).first->second;
    topic.partition_count = partitions;
    topic.restoring = restoring;
    if (partitions == 0) current_.topics.erase(name);
  }
  // Makes an existing topic a mirror, or promotes it at the given time.
  void SetMirror(const std::string& name, std::optional<int64_t> promoted_ms = std::nullopt) {
    current_.topics.at(name).linked = true;
    current_.topics.at(name).mirror = !promoted_ms;
    promoted_ms_ = promoted_ms;
  }
  std::optional<int64_t> PromotionTimeMs(std::string_view) const override { return promoted_ms_; }
  // Sets the settings of all groups.
  void SetSettings(const GroupSettings& settings) {
    ++version_;
    settings_ = settings;
  }

  uint64_t version() const override { return version_; }
  std::shared_ptr<const TopicSnapshot> Topics() const override {
    return std::make_shared<Snapshot>(current_);
  }
  GroupSettings SettingsOf(GroupType, std::string_view) const override { return settings_; }
  std::optional<Topic> Find(std::string_view name) const override { return current_.Find(name); }
  std::optional<std::string> NameOf(const Uuid& id) const override { return current_.NameOf(id); }

 private:
  struct Snapshot final : TopicSnapshot {
    std::optional<Topic> Find(std::string_view name) const override {
      const auto found = topics.find(name);
      if (found == topics.end()) return std::nullopt;
      return found->second;
    }
    std::optional<std::string> NameOf(const Uuid& id) const override {
      for (const auto& [name, topic] : topics) {
        if (topic.id == id) return name;
      }
      return std::nullopt;
    }
    int64_t offset() const override { return 0; }
    std::vector<std::string_view> Names() const override {
      std::vector<std::string_view> names;
      for (const auto& [name, topic] : topics) names.push_back(name);
      return names;
    }
    int64_t TopicHash(std::string_view name) const override {
      const Topic topic = *Find(name);
      return HashTopic(topic.id, name, topic.partition_count, [](int32_t, std::vector<std::string_view>&) {});
    }

    std::map<std::string, Topic, std::less<>> topics;
  };

  uint64_t version_ = 0;
  Snapshot current_;
  GroupSettings settings_;
  std::optional<int64_t> promoted_ms_;
};

}  // namespace dohle::coordinator
