// Decides the steps of a growth that keeps the order of keys (see lib/kafka/key_order.h).
//
// CreatePartitions() first stores only the intent. Each broker then stops describing the topic, and reports how its
// keys match the partitioners. The partitions are added when all brokers have done so, because a producer that saw the
// new count and then the old one would reorder its records. Finally, the leader of each parent reports its barrier.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/controller/create_topics.h"
#include "lib/kafka/key_order.h"

namespace dohle::controller {

// The body of the private request kKeyOrder. A broker repeats it until its metadata shows the effect.
struct KeyReport {
  struct Barrier {
    TopicId topic;
    PartitionIndex partition;
    LeaderEpoch leader_epoch;
    int32_t count = 0;  // KeyGrowth::to
    Offset offset;
  };

  // Describes the keys of the partitions that the broker leads.
  struct Prepared {
    // Adds the findings of a further partition or broker.
    void Add(const Prepared& other);

    kafka::MatchingKeys keys = {};
    // For each partitioner with kKeysMismatch, a producer whose key has contradicted it.
    std::array<std::string, kafka::kPartitioners.size()> mismatching_producers = {};
  };

  NodeId broker = kNoNode;
  Offset metadata_offset = kNoOffset;    // The last offset that the broker has applied.
  std::map<TopicId, Prepared> prepared;  // The topics that are being prepared at that offset.
  std::vector<Barrier> barriers;

  std::string Encode() const;
  // Returns nothing if `body` is malformed.
  static std::optional<KeyReport> Decode(std::string_view body);
};

// Refuses a client's `changes` to the settings of `resource` if they would disturb a growth. If they remove the
// partitioner, it appends the record that forgets the growths, which opens all children.
ApiError ReviewKeyOrderChanges(const DecisionContext& context, const metadata::ConfigResource& resource,
                               RecordList* changes);

// Appends the intent to grow `topic` to `count` partitions, or returns kafka::kGrowthRefused. `order` must be the
// topic's.
ApiError PrepareKeyGrowth(const DecisionContext& context, const TopicImage& topic, kafka::KeyOrder order,
                          int32_t count, RecordList* records);

// Tracks the intents that a CreatePartitions request is waiting for. A new active controller starts without them, so
// it cancels them. The object belongs to the metadata lane.
class KeyGrowthIntents {
 public:
  static constexpr int64_t kMaxPrepareMs = 3'000;

  struct Intent {
    TopicId topic;
    std::string name;
    Offset offset;  // A broker knows the intent when it has applied this offset.
    int64_t deadline_ms = 0;
  };

  // Returns the intents in `records`, which CreatePartitions() has decided in `context`.
  std::vector<Intent> Begin(const DecisionContext& context, const RecordList& records);
  // Returns nothing while `intent` must wait. Otherwise, it appends the records that add the partitions of `wanted` or
  // cancel the growth, and returns the result for the client.
  std::optional<ApiError> Finish(const DecisionContext& context, const Intent& intent,
                                 const kafka::CreatePartitionsRequest::CreatePartitionsTopic& wanted,
                                 RecordList* records);
  // Returns the records that store the barriers of `report`, and that cancel the intents for which no request waits.
  RecordList OnReport(const DecisionContext& context, KeyReport report);

 private:
  std::map<TopicId, Intent> intents_;
  std::map<NodeId, KeyReport> reports_;  // The last report of each broker.
};

}  // namespace dohle::controller
