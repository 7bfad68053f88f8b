// Decides which topics and groups the link copies, which settings a mirror gets, and which warnings users
// need before a promotion. All functions are pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"
#include "lib/kafka/settings/config_def.h"
#include "lib/regex/java_pattern.h"

namespace dohle::link {

// An instance is immutable, cheap to copy, and may be used on any thread. The default one selects nothing.
class Selection {
 public:
  // Takes the values of dohle.link.topics, dohle.link.exclude.topics and dohle.link.groups. An empty pattern matches
  // nothing. Returns kInvalidArgument, which names the setting, if a pattern is invalid.
  static StatusOr<Selection> Create(std::string_view topics, std::string_view exclude_topics,
                                    std::string_view groups);

  // These never select the topics and groups that Kafka or Dohle reserves, whatever the patterns are.
  bool HasTopic(std::string_view name) const;
  bool HasGroup(std::string_view name) const;

 private:
  std::optional<regex::JavaPattern> topics_, exclude_topics_, groups_;
};

// Turns the effective settings of a source's topic into the canonical values of kafka::kCopiedSettings
// (lib/kafka/link_properties.h). If the source omits a setting of the retention, the result keeps all records.
// Returns kInvalidArgument, which names the setting, if Dohle cannot use a value.
StatusOr<kafka::ConfigMap> MirrorSettings(const kafka::ConfigMap& effective);

// Returns what may later stop the mirror of `topic`, delay its promotion or disturb an application. `settings` are those
// of the mirror. Each entry has sentences about "it", with the remedy.
std::vector<std::string> TopicWarnings(std::string_view topic, const kafka::ConfigMap& settings);

}  // namespace dohle::link
