// Compares the configuration of a Kafka topic with spec.config of its Topic. All functions are pure.
//
// The operator removes overrides that the spec omits, so that the topic inherits the brokers' defaults. The
// exception is an override that keeps records for longer than the default would: deleted records cannot be
// restored, so only an explicit value may shorten retention.
//
// While a topic is a mirror, the link copies some settings from the source topic, and the operator does not
// change those. After the mirror is promoted, such a setting stays even if the spec omits it. Applications
// may depend on it, for example on the maximum record size or on the timestamp type.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/kafka/client/admin.h"
#include "operator/api/topic.h"

namespace dohle::reconcile {

// The values of BrokerConfigKeys() that are in effect on a broker.
using BrokerConfig = std::map<std::string, std::string>;

// Returns the broker properties that the next two functions read.
std::vector<std::string> BrokerConfigKeys();

// Returns default.replication.factor, or 0 if it is unknown.
int32_t DefaultReplicationFactor(const BrokerConfig& broker);

// Returns the retention properties that a topic without overrides has, under their topic-level names.
// Properties that cannot be derived from `broker` are absent.
kafka::client::TopicConfigs InheritedRetention(const BrokerConfig& broker);

// Returns spec.config, plus the topic settings that implement spec.preserveKeyOrder. If the spec names no
// partitioner, the one in `order` is used, which the operator has detected earlier.
api::StringPairs WantedTopicConfig(const api::TopicSpec& spec,
                                   const std::optional<api::KeyOrderStatus>& order);

// Returns true if `overrides` has a retention property that `wanted` omits. PlanTopicConfig() reads its
// argument `inherited` only in that case.
bool OmitsRetention(const api::StringPairs& wanted, const kafka::client::TopicConfigs& overrides);

struct TopicConfigPlan {
  // The properties to change. A property without a value is removed.
  std::vector<std::pair<std::string, std::optional<std::string>>> changes;
  // The overrides that stay although the spec omits them, sorted by key.
  api::StringPairs kept;
};

// Plans the changes that turn the topic's `overrides` into `wanted`. `inherited` is the result of
// InheritedRetention(). A retention override is kept if its default is unknown.
TopicConfigPlan PlanTopicConfig(const api::StringPairs& wanted, const kafka::client::TopicConfigs& overrides,
                                const kafka::client::TopicConfigs& inherited);

}  // namespace dohle::reconcile
