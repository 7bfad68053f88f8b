// The values of settings as plain fields. Each DOHLE_SETTING row in keys_*.inc becomes one field, which has the
// name, type, unit and default of that row. For example, retention.ms is `int64_t retention_ms`. A string or a
// list whose value is null is empty.
//
// The structs are values. Any number of threads may read one while it is not modified.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lib/kafka/record_batch.h"

namespace dohle::kafka {

// The type of the field for each ConfigType.
namespace setting_types {
using kBoolean = bool;
using kShort = int16_t;
using kInt = int32_t;
using kLong = int64_t;
using kDouble = double;
using kString = std::string;
using kClass = std::string;
using kPassword = std::string;
using kList = std::vector<std::string>;
}  // namespace setting_types

// The values of compression.type. kProducer keeps the producer's codec. With any other value, the broker
// stores all batches with that codec.
enum class CompressionPolicy : int8_t {
  kProducer = -1,
  kNone = 0,
  kGzip = 1,
  kSnappy = 2,
  kLz4 = 3,
  kZstd = 4
};

#define DOHLE_SETTING(field, type, ...) setting_types::type field{};
#define DOHLE_KEY(...)

// The settings of one topic.
struct TopicSettings {
  // Gives every field its default.
  TopicSettings();

  // Stores `value`, which must be a result of ParseConfigValue() for the topic key `name`. Does nothing if the
  // key has no field.
  void Set(std::string_view name, std::string_view value);

  friend bool operator==(const TopicSettings&, const TopicSettings&) = default;

#include "lib/kafka/settings/keys_topic.inc"

  // These settings are decoded in advance, so that an append compares no strings.
  bool cleanup_delete{};            // True if cleanup.policy contains "delete".
  bool cleanup_compact{};           // True if cleanup.policy contains "compact".
  CompressionPolicy compression{};  // compression.type
  TimestampType timestamp_type{};   // message.timestamp.type
};

// The settings of one node. A copy does not follow dynamic changes, so read a setting that can change without a
// restart from the server's LiveConfig each time.
struct BrokerSettings {
  // Gives every field its default.
  BrokerSettings();
  // These are defined in settings.cc, so that the code for the many fields is compiled only once.
  BrokerSettings(const BrokerSettings&);
  BrokerSettings& operator=(const BrokerSettings&);
  ~BrokerSettings();

  // Like TopicSettings::Set(), but for a broker key. It never changes `topic_defaults`.
  void Set(std::string_view name, std::string_view value);

#include "lib/kafka/settings/keys_broker.inc"
#include "lib/kafka/settings/keys_dohle.inc"

  // The settings of a topic that has none of its own. They come from the synonyms of the topic keys.
  TopicSettings topic_defaults;
};

#undef DOHLE_SETTING
#undef DOHLE_KEY

// Returns the settings of a node on which nothing is set. The result is static.
const BrokerSettings& DefaultBrokerSettings();

}  // namespace dohle::kafka
