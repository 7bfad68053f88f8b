// Defines every configuration key of Apache Kafka 4.3.1 and of Dohle: its type, default, valid values, update
// mode, and whether Dohle implements it. The tables are in keys_*.inc, and tests/conformance/config compares
// them with Apache Kafka's jars.
//
// The functions are pure and may be called on any thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"

namespace dohle::server {

// Maps keys to values. The map is ordered, so that descriptions and warnings have a stable order.
using ConfigMap = std::map<std::string, std::string, std::less<>>;

// The type of resource to which a configuration belongs. The values are those of the Kafka protocol.
enum class ConfigResource : int8_t {
  kTopic = 2,
  kBroker = 4,
  kBrokerLogger = 8,
  kClientMetrics = 16,
  kGroup = 32,
};

// The type of a value. The enumerators match Apache Kafka's DescribeConfigsResponse.ConfigType.
enum class ConfigType : int8_t {
  kUnknown = 0,
  kBoolean = 1,
  kString = 2,
  kInt = 3,
  kShort = 4,
  kLong = 5,
  kDouble = 6,
  kList = 7,
  kClass = 8,
  kPassword = 9,
};
// Returns Apache Kafka's name for the type, for example "BOOLEAN".
std::string_view Name(ConfigType type);

enum class Importance : uint8_t { kHigh, kMedium, kLow };

enum class UpdateMode : uint8_t {
  kReadOnly,     // The key is static, and a change requires a restart.
  kPerBroker,    // The key is dynamic, and can only be set for one broker.
  kClusterWide,  // The key is dynamic, and can be set for one broker or for all.
  kDynamic,      // The key belongs to a topic, group or client metrics resource, and is always dynamic.
};

// How Dohle handles a key.
enum class Treatment : uint8_t {
  kHonoured,  // The key has the effect that Apache Kafka documents.
  kAccepted,  // The key has no effect, and the broker logs a warning if it is set.
  // Any value other than the default is an error, because ignoring it would weaken security or a guarantee.
  kRefused,
};

// The constraint on the value of a key. The meaning of `a` and `b` depends on `kind`.
struct Validator {
  enum class Kind : uint8_t {
    kAny,
    kRange,              // The value is between `a` and `b`, inclusive. An empty bound is unlimited.
    kOneOf,              // The value is one of the comma-separated values in `a`.
    kOneOfAnyCase,       // Like kOneOf, but case-insensitive.
    kList,               // The list has no empty items. If `a` is set, it lists the valid items.
    kNotEmpty,           // The string is not empty after trimming.
    kNotNull,            // The value is not null.
    kGzipLevel,          // The value is -1 or between 1 and 9.
    kThrottledReplicas,  // The value is "*" or a list of partition:broker.
    kQuorumVoters,       // The value is a list of id@host:port.
    kBootstrapServers,   // The value is a list of host:port.
    kOffsetReset,        // The value is earliest, latest or by_duration:<ISO-8601 duration>.
  };
  Kind kind = Kind::kAny;
  std::string_view a;
  std::string_view b;
  bool may_be_empty = true;  // Only used by kList.
  bool may_be_null = true;   // Only used by kList.
};

struct ConfigKey {
  std::string_view name;
  ConfigType type = ConfigType::kString;
  const char* default_value = nullptr;  // The default in canonical form, or null if it is null in Kafka.
  bool required = false;                // True if the key has no default and must be set.
  Importance importance = Importance::kMedium;
  UpdateMode mode = UpdateMode::kReadOnly;
  Validator validator;
  Treatment treatment = Treatment::kHonoured;
  bool internal = false;  // True if DescribeConfigs omits the key unless it is set.
  std::string_view documentation;

  bool sensitive() const { return type == ConfigType::kPassword; }
  bool read_only() const { return mode == UpdateMode::kReadOnly; }
};

// Returns the keys of a resource type, sorted by name. The broker keys include Dohle's own. The result is
// empty for kBrokerLogger.
std::span<const ConfigKey> KeysOf(ConfigResource resource);
// Returns the key with exactly this name, or null if there is none. A listener prefix is not stripped.
const ConfigKey* FindKey(ConfigResource resource, std::string_view name);
// Like FindKey() for brokers, but also resolves "listener.name.<listener>.<key>" to the definition of <key>.
const ConfigKey* FindBrokerKey(std::string_view name);
// Returns whether `name` is one of Dohle's own keys, which Apache Kafka does not have.
bool IsDohleKey(std::string_view name);
// Strips the listener prefix. For example, returns "max.connections" for
// "listener.name.internal.max.connections". Returns nullopt if `name` has no such prefix.
std::optional<std::string_view> ListenerOverrideOf(std::string_view name);

// Parses and validates `text`, and returns its canonical form. For example, "TRUE" becomes "true", " a , b"
// becomes "a,b", and ".5" becomes "0.5". This matches parseType(), ensureValid() and convertToString() of
// Apache Kafka's ConfigDef. Returns kInvalidArgument with the message of Kafka's ConfigException if the value
// is invalid.
StatusOr<std::string> ParseConfigValue(const ConfigKey& key, std::string_view text);

// Returns the canonical text of the key's default, or nullopt if the default is null or the key is required.
std::optional<std::string> DefaultOf(const ConfigKey& key);

// Returns the key that is closest to the unknown `name` by edit distance, or an empty string if none is
// close.
std::string_view NearestKey(ConfigResource resource, std::string_view name);

// Splits a canonical or raw LIST value into trimmed items. An empty value has no items.
std::vector<std::string> SplitList(std::string_view text);

// Formats `value` like Java's Double.toString(), for example "0.5", "1.0" or "1.7976931348623157E308".
std::string JavaDouble(double value);

}  // namespace dohle::server
