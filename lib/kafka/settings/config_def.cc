#include "lib/kafka/settings/config_def.h"

#include <algorithm>
#include <deque>
#include <vector>

#include "lib/base/check.h"

namespace dohle::kafka {
namespace {

// Short names that the tables in keys_*.inc use.
using enum ConfigKey::Trait;
using enum ConfigType;
using enum Importance;
using enum UpdateMode;
using enum Treatment;

constexpr const char* kNull = nullptr;
// Marks a key that has no default and must be set. It is recognised by its text, because the compiler may
// give equal strings the same address.
constexpr const char* kRequired = "(required)";

enum ListRule { kNeverEmpty = 0, kMayBeEmpty = 1, kMayBeNull = 2, kMayBeEmptyOrNull = 3 };

constexpr Validator Any() { return {}; }
constexpr Validator AtLeast(std::string_view a) { return {Validator::Kind::kRange, a, ""}; }
constexpr Validator Between(std::string_view a, std::string_view b) {
  return {Validator::Kind::kRange, a, b};
}
constexpr Validator OneOf(std::string_view values) { return {Validator::Kind::kOneOf, values, ""}; }
constexpr Validator OneOfAnyCase(std::string_view values) {
  return {Validator::Kind::kOneOfAnyCase, values, ""};
}
constexpr Validator ListOf(std::string_view values, ListRule rule) {
  return {Validator::Kind::kList, values, "", (rule & kMayBeEmpty) != 0, (rule & kMayBeNull) != 0};
}
constexpr Validator NotEmpty() { return {Validator::Kind::kNotEmpty, "", ""}; }
constexpr Validator NotNull() { return {Validator::Kind::kNotNull, "", ""}; }
constexpr Validator GzipLevel() { return {Validator::Kind::kGzipLevel, "", ""}; }
constexpr Validator ThrottledReplicas() { return {Validator::Kind::kThrottledReplicas, "", ""}; }
constexpr Validator QuorumVoters() { return {Validator::Kind::kQuorumVoters, "", ""}; }
constexpr Validator BootstrapServers() { return {Validator::Kind::kBootstrapServers, "", ""}; }
constexpr Validator OffsetReset() { return {Validator::Kind::kOffsetReset, "", ""}; }

#define DOHLE_KEY(NAME, TYPE, DEFAULT, IMPORTANCE, MODE, VALIDATOR, TREATMENT, TRAITS, ...) \
  {.name = #NAME,                                                                           \
   .type = TYPE,                                                                            \
   .default_value = DEFAULT,                                                                \
   .importance = IMPORTANCE,                                                                \
   .mode = MODE,                                                                            \
   .validator = VALIDATOR,                                                                  \
   .treatment = TREATMENT,                                                                  \
   .traits = TRAITS,                                                                        \
   .documentation = __VA_ARGS__},
#define DOHLE_SETTING DOHLE_KEY
constexpr ConfigKey kBrokerRows[] = {
#include "lib/kafka/settings/keys_broker.inc"
};
constexpr ConfigKey kDohleRows[] = {
#include "lib/kafka/settings/keys_dohle.inc"
};
constexpr ConfigKey kTopicRows[] = {
#include "lib/kafka/settings/keys_topic.inc"
};
constexpr ConfigKey kGroupRows[] = {
#include "lib/kafka/settings/keys_groupconfig.inc"
};
constexpr ConfigKey kClientMetricsRows[] = {
#include "lib/kafka/settings/keys_clientmetrics.inc"
};
#undef DOHLE_SETTING
#undef DOHLE_KEY

// Completes the rows, and sorts them by name.
class KeyTables {
 public:
  KeyTables() {
    Add(ConfigResource::kBroker, kBrokerRows);
    Add(ConfigResource::kBroker, kDohleRows, kDohleOnly);
    Add(ConfigResource::kTopic, kTopicRows);
    Add(ConfigResource::kGroup, kGroupRows);
    Add(ConfigResource::kClientMetrics, kClientMetricsRows);
    for (const ConfigKey& topic_key : keys_[ConfigResource::kTopic]) {
      for (const std::string_view name : topic_key.Synonyms()) AddSynonym(topic_key, name);
    }
    for (auto& [resource, keys] : keys_) {
      std::ranges::sort(keys, {}, &ConfigKey::name);
      DOHLE_CHECK(std::ranges::adjacent_find(keys, {}, &ConfigKey::name) == keys.end());
    }
  }

  std::span<const ConfigKey> Of(ConfigResource resource) const {
    const auto found = keys_.find(resource);
    return found == keys_.end() ? std::span<const ConfigKey>() : found->second;
  }

 private:
  void Add(ConfigResource resource, std::span<const ConfigKey> rows, uint32_t traits = kPlain) {
    for (ConfigKey key : rows) {
      std::ranges::replace(names_.emplace_back(key.name), '_', '.');
      key.name = names_.back();
      key.traits |= traits;
      key.required = DefaultOf(key) == kRequired;
      if (key.required) key.default_value = nullptr;
      keys_[resource].push_back(key);
    }
  }

  void AddSynonym(const ConfigKey& topic_key, std::string_view name) {
    std::vector<ConfigKey>& keys = keys_[ConfigResource::kBroker];
    if (const auto row = std::ranges::find(keys, name, &ConfigKey::name); row != keys.end()) {
      row->synonyms = topic_key.synonyms;
      row->traits |= topic_key.traits & kRetention;
      return;
    }
    DOHLE_CHECK(SynonymFactor(name) == 1);  // The default and the bounds would have the wrong unit.
    ConfigKey& key = keys.emplace_back(topic_key);
    key.name = name;
    key.mode = kClusterWide;
    key.importance = topic_key.synonym_importance;
    if (!topic_key.synonym_documentation.empty()) key.documentation = topic_key.synonym_documentation;
  }

  std::deque<std::string> names_;  // The keys refer to these strings, which a deque never moves.
  std::map<ConfigResource, std::vector<ConfigKey>> keys_;
};

}  // namespace

size_t EditDistance(std::string_view a, std::string_view b) {
  std::vector<size_t> row(b.size() + 1);
  for (size_t j = 0; j <= b.size(); ++j) row[j] = j;
  for (size_t i = 1; i <= a.size(); ++i) {
    size_t diagonal = row[0];
    row[0] = i;
    for (size_t j = 1; j <= b.size(); ++j) {
      const size_t substituted = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
      diagonal = row[j];
      row[j] = std::min({row[j] + 1, row[j - 1] + 1, substituted});
    }
  }
  return row[b.size()];
}

std::span<const ConfigKey> KeysOf(ConfigResource resource) {
  static const KeyTables tables;
  return tables.Of(resource);
}

const ConfigKey* FindKey(ConfigResource resource, std::string_view name) {
  const std::span<const ConfigKey> keys = KeysOf(resource);
  const auto found = std::lower_bound(keys.begin(), keys.end(), name,
                                      [](const ConfigKey& key, std::string_view n) { return key.name < n; });
  return found != keys.end() && found->name == name ? &*found : nullptr;
}

const ConfigKey* FindBrokerKey(std::string_view name) {
  if (const ConfigKey* key = FindKey(ConfigResource::kBroker, name)) return key;
  const auto base = ListenerOverrideOf(name);
  return base ? FindKey(ConfigResource::kBroker, *base) : nullptr;
}

bool HasTrait(ConfigResource resource, std::string_view name, ConfigKey::Trait trait) {
  const ConfigKey* key = FindKey(resource, name);
  return key != nullptr && key->Has(trait);
}

std::vector<std::string_view> KeysWithTrait(ConfigResource resource, ConfigKey::Trait trait) {
  std::vector<std::string_view> names;
  for (const ConfigKey& key : KeysOf(resource)) {
    if (key.Has(trait)) names.push_back(key.name);
  }
  return names;
}

std::vector<std::string_view> BrokerSynonymsOfTopicKey(std::string_view topic_key) {
  const ConfigKey* key = FindKey(ConfigResource::kTopic, topic_key);
  return key == nullptr ? std::vector<std::string_view>() : key->Synonyms();
}

int64_t SynonymFactor(std::string_view synonym) {
  if (synonym.ends_with(".hours")) return 3'600'000;
  return synonym.ends_with(".minutes") ? 60'000 : 1;
}

std::optional<std::string_view> ListenerOverrideOf(std::string_view name) {
  constexpr std::string_view kPrefix = "listener.name.";
  if (!name.starts_with(kPrefix)) return std::nullopt;
  const size_t dot = name.find('.', kPrefix.size());
  if (dot == std::string_view::npos) return std::nullopt;
  return name.substr(dot + 1);
}

std::optional<std::string> DefaultOf(const ConfigKey& key) {
  if (key.default_value == nullptr) return std::nullopt;
  return std::string(key.default_value);
}

std::string_view NearestKey(ConfigResource resource, std::string_view name) {
  // Computing the edit distance takes quadratic time, and `name` is untrusted.
  constexpr size_t kMaxComparedLength = 128;
  if (name.size() > kMaxComparedLength) return {};
  std::string_view best;
  size_t best_distance = std::max<size_t>(2, name.size() / 4);
  for (const ConfigKey& key : KeysOf(resource)) {
    const size_t distance = EditDistance(name, key.name);
    if (distance < best_distance || (distance == best_distance && best.empty())) {
      best = key.name;
      best_distance = distance;
    }
  }
  return best;
}

std::string_view Name(ConfigType type) {
  constexpr std::string_view kNames[] = {"UNKNOWN", "BOOLEAN", "STRING", "INT",   "SHORT",
                                         "LONG",    "DOUBLE",  "LIST",   "CLASS", "PASSWORD"};
  static_assert(std::size(kNames) == static_cast<size_t>(kPassword) + 1);
  return kNames[static_cast<size_t>(type)];
}

}  // namespace dohle::kafka
