// Defines every configuration key of Apache Kafka 4.4.0 and of Dohle: its type, default, valid values, update
// mode, and whether Dohle implements it. The tables are in keys_*.inc, and tests/conformance/config compares
// them with Apache Kafka's jars.
//
// A row of those tables is the only declaration of a setting:
//
//   DOHLE_SETTING(retention_bytes, kLong, "-1", kMedium, kDynamic, Any(), kHonoured, kRetention,
//    "The documentation.",
//    .synonyms = "log.retention.bytes")
//
// The columns are the members of ConfigKey, and those after the documentation are optional. The name has
// underscores instead of dots, because it is also the name of a field in settings.h. A DOHLE_KEY row has the
// same columns, but no field. Use it for a key that has no effect, or that must be read by name because its
// value is a number that can be null, depends on the listener, or needs further parsing.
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
#include "lib/base/text_list.h"

namespace dohle::kafka {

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
  // The special rules that apply to a key. A row combines them with `|`. A synonym without a row of its own
  // inherits all traits of its topic key, and a synonym with a row inherits only kRetention.
  enum Trait : uint32_t {
    kPlain = 0,
    kInternal = 1 << 0,  // DescribeConfigs omits the key unless it is set.
    // Apache Kafka does not have the key. Every row of keys_dohle.inc gets this trait. It hides only unset broker
    // keys from DescribeConfigs, so a topic key also needs kInternal.
    kDohleOnly = 1 << 1,
    // The key defines listeners or providers. Dohle refuses some dynamic values, and dohle.listeners.locked all.
    kStaticOnly = 1 << 2,
    kStoredOnly = 1 << 3,   // The key is read only from the metadata, and not from server.properties.
    kRetention = 1 << 4,    // The key decides when records are deleted or compacted.
    kPerListener = 1 << 5,  // Like the keys of TLS and SASL, the key takes effect with a listener prefix.
    kKeyStore = 1 << 6,  // The key describes a key or trust store. A dynamic value needs a listener prefix.
    kSaslListener = 1 << 7,  // Every SASL listener reads the key.
    kSaslClass = 1 << 8,     // The key names a Java class for a SASL mechanism.
    kKerberos = 1 << 9,      // The mechanism GSSAPI reads the key.
    kOauth = 1 << 10,        // The mechanism OAUTHBEARER reads the key.
  };

  std::string_view name;
  ConfigType type = ConfigType::kString;
  const char* default_value = nullptr;  // The default in canonical form, or null if it is null in Kafka.
  Importance importance = Importance::kMedium;
  UpdateMode mode = UpdateMode::kReadOnly;
  Validator validator;
  Treatment treatment = Treatment::kHonoured;
  uint32_t traits = kPlain;
  std::string_view documentation;
  // The comma-separated broker keys that provide the default of a topic key, in order of decreasing precedence.
  // Those broker keys get the same list. A synonym needs no row of its own. Without one, it is a cluster-wide
  // copy of the topic key, except for the next two members.
  std::string_view synonyms;
  Importance synonym_importance = Importance::kMedium;
  std::string_view synonym_documentation;  // If it is empty, the topic key's documentation applies.
  bool required = false;  // True if the row's default is kRequired, which means that the key must be set.

  bool Has(Trait trait) const { return (traits & trait) != 0; }
  std::vector<std::string_view> Synonyms() const { return NonEmptyParts(synonyms); }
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
// Returns whether a key with exactly this name exists and has `trait`.
bool HasTrait(ConfigResource resource, std::string_view name, ConfigKey::Trait trait);
// Returns the names of the keys that have `trait`, in sorted order.
std::vector<std::string_view> KeysWithTrait(ConfigResource resource, ConfigKey::Trait trait);
// Returns ConfigKey::Synonyms() of a topic key. For example, "segment.ms" yields "log.roll.ms" and
// "log.roll.hours". The result is empty if the key is unknown or exists only for topics.
std::vector<std::string_view> BrokerSynonymsOfTopicKey(std::string_view topic_key);
// Returns the factor that converts a value of the broker key `synonym` to the unit of its topic key. It is 1
// unless the synonym counts minutes or hours.
int64_t SynonymFactor(std::string_view synonym);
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

// Returns the Levenshtein distance, which takes quadratic time.
size_t EditDistance(std::string_view a, std::string_view b);

// Returns the key that is closest to the unknown `name` by edit distance, or an empty string if none is
// close.
std::string_view NearestKey(ConfigResource resource, std::string_view name);

// Splits a canonical or raw LIST value into trimmed items. An empty value has no items.
std::vector<std::string> SplitList(std::string_view text);
// Returns whether SplitList(text) contains `item`.
bool ListContains(std::string_view text, std::string_view item);

// Formats `value` like Java's Double.toString(), for example "0.5", "1.0" or "1.7976931348623157E308".
std::string JavaDouble(double value);

}  // namespace dohle::kafka
