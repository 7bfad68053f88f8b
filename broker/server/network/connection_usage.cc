#include "broker/server/network/connection_usage.h"

#include <algorithm>

#include "lib/kafka/replica_id.h"

namespace dohle::server {
namespace {

constexpr size_t kMaxUsedTopics = 1'024;
constexpr std::string_view kJavaSoftware = "apache-kafka-java";

bool IsLibrdkafka(std::string_view software) {
  return software.starts_with("confluent-kafka") || software.find("rdkafka") != std::string_view::npos;
}

}  // namespace

bool WaitsForLeaders(std::string_view software) {
  return software == kJavaSoftware || IsLibrdkafka(software);
}

void ConnectionUsage::NoteRequest(int16_t api_key) {
  using enum kafka::ApiKey;
  switch (static_cast<kafka::ApiKey>(api_key)) {
    case kFetch:
      fetches_ = true;
      return;
    case kListOffsets:
    case kMetadata:
    case kOffsetForLeaderEpoch:
    case kFindCoordinator:
    case kApiVersions:
    case kSaslHandshake:
    case kSaslAuthenticate:
    case kInitProducerId:
    case kAddPartitionsToTxn:
    case kAddOffsetsToTxn:
    case kEndTxn:
    case kTxnOffsetCommit:
    case kGetTelemetrySubscriptions:
    case kPushTelemetry:
      return;
    default:
      repeatable_ = false;
  }
}

void ConnectionUsage::Note(const TopicId& topic, bool produces) {
  if (produces) last_produced_ = topic;
  const auto at = std::ranges::lower_bound(topics_, topic, {}, &UsedTopic::id);
  if (at != topics_.end() && at->id == topic) {
    at->produces = at->produces || produces;
  } else if (topics_.size() < kMaxUsedTopics) {
    topics_.insert(at, UsedTopic{topic, produces});
  }
}

const ConnectionUsage::UsedTopic* ConnectionUsage::Find(const TopicId& topic) const {
  const auto at = std::ranges::lower_bound(topics_, topic, {}, &UsedTopic::id);
  return at != topics_.end() && at->id == topic ? &*at : nullptr;
}

bool ConnectionUsage::ShouldEnd(const GrownTopic& topic, std::string_view software) const {
  const UsedTopic* used = Find(topic.id);
  // franz-go refreshes its metadata when it has to repeat a batch or a fetch.
  if (used == nullptr || sends_without_acks_ || (!WaitsForLeaders(software) && software != "kgo"))
    return false;
  if (topic.keeps_key_order && used->produces && WaitsForLeaders(software)) return true;
  if (!repeatable_) return false;
  if (IsLibrdkafka(software) && topic.spares_librdkafka) return false;
  // A producer that knows the topic may write to it next. librdkafka keeps the order of its retries even without
  // idempotence, and a drained connection has stored no batch that it has not answered.
  if (topic.keeps_key_order) return idempotent_ || IsLibrdkafka(software);
  if (!idempotent_) return false;
  // A connection that has only described topics may be about to carry the first batch of a producer with retries=0.
  return fetches_ || last_produced_ != TopicId();
}

bool ConnectionUsage::FollowsKeyGrowth(std::string_view software) const {
  // `dohle topic produce` refreshes its metadata every two seconds.
  return !sends_without_acks_ && (WaitsForLeaders(software) || software == kafka::kDohleSoftwareName);
}

}  // namespace dohle::server
