// Prints Dohle's configuration keys, one per line, in the same format as ConfigDump.java.
#include <fmt/format.h>

#include "lib/kafka/settings/config_def.h"

namespace dohle::kafka {
namespace {

std::string Printed(const Validator& validator) {
  switch (validator.kind) {
    case Validator::Kind::kAny:
      return "any";
    case Validator::Kind::kRange:
      return fmt::format("range {} {}", validator.a, validator.b);
    case Validator::Kind::kOneOf:
      return fmt::format("one-of {}", validator.a);
    case Validator::Kind::kOneOfAnyCase:
      return fmt::format("one-of-any-case {}", validator.a);
    case Validator::Kind::kList:
      return fmt::format("list {} {} {}", validator.a, validator.may_be_empty, validator.may_be_null);
    case Validator::Kind::kNotEmpty:
      return "NonEmptyString";
    case Validator::Kind::kNotNull:
      return "NonNullValidator";
    case Validator::Kind::kGzipLevel:
      return "LambdaValidator";
    case Validator::Kind::kThrottledReplicas:
      return "ThrottledReplicaListValidator";
    case Validator::Kind::kQuorumVoters:
      return "ControllerQuorumVotersValidator";
    case Validator::Kind::kBootstrapServers:
      return "ControllerQuorumBootstrapServersValidator";
    case Validator::Kind::kOffsetReset:
      return "Validator";
  }
  return "";
}

std::string_view Printed(UpdateMode mode) {
  switch (mode) {
    case UpdateMode::kReadOnly:
      return "read-only";
    case UpdateMode::kPerBroker:
      return "per-broker";
    case UpdateMode::kClusterWide:
      return "cluster-wide";
    case UpdateMode::kDynamic:
      return "dynamic";
  }
  return "";
}

std::string_view Printed(Importance importance) {
  switch (importance) {
    case Importance::kHigh:
      return "HIGH";
    case Importance::kMedium:
      return "MEDIUM";
    case Importance::kLow:
      return "LOW";
  }
  return "";
}

void Dump(std::string_view resource, ConfigResource kind) {
  for (const ConfigKey& key : KeysOf(kind)) {
    if (key.Has(ConfigKey::kDohleOnly)) continue;
    const std::string value = DefaultOf(key).value_or(key.required ? "<required>" : "<null>");
    fmt::print("{}\t{}\t{}\t{}\t{}\t{}\t{}\t{}\n", resource, key.name, Name(key.type), value,
               Printed(key.importance), Printed(key.mode),
               key.Has(ConfigKey::kInternal) ? "internal" : "public", Printed(key.validator));
  }
}

}  // namespace
}  // namespace dohle::kafka

int main() {
  using dohle::kafka::ConfigResource;
  dohle::kafka::Dump("BROKER", ConfigResource::kBroker);
  dohle::kafka::Dump("TOPIC", ConfigResource::kTopic);
  dohle::kafka::Dump("GROUP", ConfigResource::kGroup);
  dohle::kafka::Dump("CLIENT_METRICS", ConfigResource::kClientMetrics);
  for (const auto& key : dohle::kafka::KeysOf(ConfigResource::kTopic)) {
    if (key.Has(dohle::kafka::ConfigKey::kDohleOnly)) continue;
    const auto synonyms = dohle::kafka::BrokerSynonymsOfTopicKey(key.name);
    if (!synonyms.empty()) fmt::print("SYNONYMS\t{}\t{}\n", key.name, fmt::join(synonyms, ","));
  }
}
