#include "broker/server/dead_letters/dead_letters.h"

#include <algorithm>
#include <map>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/java_text.h"
#include "lib/kafka/record_batch_builder.h"

namespace dohle::server {
namespace {

constexpr size_t kMaxDeadLetterBytes = 512 << 10;

// Adds one letter after the other to the batch of its partition.
class DeadLetterBuilder {
 public:
  DeadLetterBuilder(const DeadLetterSource& source, const DeadLetterTopic& topic, int64_t now_ms)
      : source_(source), topic_(topic), now_ms_(now_ms), rest_(source.ranges), next_(rest_.front().first) {}

  bool wants_more() const { return !rest_.empty(); }
  // Returns the offset of the record whose letter comes next.
  Offset next() const { return next_; }
  void Add(std::optional<std::string_view> key, std::optional<std::string_view> value);
  void AddWithoutRecordsBelow(Offset end) {
    while (wants_more() && next_ < end) Add(std::nullopt, std::nullopt);
  }
  StatusOr<std::vector<DeadLetterBatch>> Build();

 private:
  struct OpenBatch {
    kafka::RecordBatchBuilder builder{kafka::BatchOptions()};
    DeadLetterBatch batch;
  };

  OpenBatch& BatchFor(std::optional<std::string_view> key);

  const DeadLetterSource& source_;
  const DeadLetterTopic& topic_;
  const int64_t now_ms_;
  std::span<const share::DeadLetterRange> rest_;
  Offset next_;
  size_t bytes_ = 0;
  // The key is the partition, and whether the topic depends on the keys of the letters.
  std::map<std::pair<int32_t, bool>, OpenBatch> batches_;
};

DeadLetterBuilder::OpenBatch& DeadLetterBuilder::BatchFor(std::optional<std::string_view> key) {
  const bool is_hashed =
      key && topic_.partitioner && (!key->empty() || kafka::HashesEmptyKey(*topic_.partitioner));
  const uint32_t number = is_hashed ? kafka::KeyHash(*topic_.partitioner, *key)
                                    : static_cast<uint32_t>(source_.partition.partition.value());
  const auto partition = static_cast<int32_t>(number % static_cast<uint32_t>(topic_.partitions));
  // A compacted topic refuses a whole batch because of one letter without a key.
  OpenBatch& open = batches_[{partition, is_hashed || (key && topic_.compacted)}];
  open.batch.partition = PartitionIndex(partition);
  open.batch.is_hashed = open.batch.is_hashed || is_hashed;
  return open;
}

void DeadLetterBuilder::Add(std::optional<std::string_view> key, std::optional<std::string_view> value) {
  DOHLE_CHECK(wants_more());
  const share::DeadLetterRange range = rest_.front();
  const std::string partition = std::to_string(source_.partition.partition.value());
  const std::string offset = std::to_string(next_.value());
  const std::string count = std::to_string(range.delivery_count);
  const kafka::RecordHeader headers[] = {
      {"__dlq.errors.topic", source_.partition.topic},
      {"__dlq.errors.partition", partition},
      {"__dlq.errors.offset", offset},
      {"__dlq.errors.group", source_.group_id},
      {"__dlq.errors.delivery.count", count},
      {"__dlq.errors.message",
       range.rejected ? "Offset rejected by client." : "Offset delivery count exceeded the threshold."}};
  if (kafka::kBatchHeaderSize + kafka::MaxRecordSize(key, value, headers) > topic_.max_batch_bytes)
    key = value = std::nullopt;
  const size_t bytes = kafka::MaxRecordSize(key, value, headers);
  // The margin allows for the topic's compression, which can enlarge a batch.
  if (bytes_ > 0 && bytes_ + bytes > std::min(kMaxDeadLetterBytes, topic_.max_batch_bytes / 2)) {
    rest_ = {};
    return;
  }
  bytes_ += bytes;
  OpenBatch& open = BatchFor(key);
  open.builder.Append(now_ms_, key, value, headers);
  std::vector<share::DeadLetterRange>& ranges = open.batch.ranges;
  if (next_ == range.first || ranges.empty() || ranges.back().last + 1 != next_)
    ranges.push_back({next_, next_, range.delivery_count, range.rejected});
  ranges.back().last = next_;
  if (next_ == range.last) rest_ = rest_.subspan(1);
  if (wants_more()) next_ = std::max(next_ + 1, rest_.front().first);
}

StatusOr<std::vector<DeadLetterBatch>> DeadLetterBuilder::Build() {
  std::vector<DeadLetterBatch> built;
  for (auto& [key, open] : batches_) {
    DOHLE_ASSIGN_OR_RETURN(open.batch.bytes, open.builder.Build());
    built.push_back(std::move(open.batch));
  }
  return built;
}

}  // namespace

std::string_view DeadLetterTopicName(const kafka::ConfigMap& group) {
  const auto found = group.find("errors.deadletterqueue.topic.name");
  return found == group.end() ? std::string_view() : JavaTrim(found->second);
}

std::string_view DeadLetterRefusal(std::string_view name, const kafka::TopicSettings* topic,
                                   const kafka::BrokerSettings& broker) {
  if (name.empty()) return "The group no longer has the setting errors.deadletterqueue.topic.name.";
  if (name.starts_with("__") || !name.starts_with(broker.errors_deadletterqueue_topic_name_prefix))
    return "Choose a name that starts with the brokers' errors.deadletterqueue.topic.name.prefix.";
  if (topic == nullptr && !broker.errors_deadletterqueue_auto_create_topics_enable)
    return "The topic does not exist. Create it with errors.deadletterqueue.group.enable=true.";
  if (topic != nullptr && !topic->errors_deadletterqueue_group_enable)
    return "Set errors.deadletterqueue.group.enable=true on that topic.";
  return {};
}

StatusOr<std::vector<DeadLetterBatch>> BuildDeadLetters(const DeadLetterSource& source,
                                                        const DeadLetterTopic& topic,
                                                        size_t max_decompressed_bytes, int64_t now_ms) {
  DOHLE_CHECK(!source.ranges.empty() && topic.partitions > 0);
  DeadLetterBuilder letters(source, topic, now_ms);
  letters.AddWithoutRecordsBelow(source.copy_from);
  kafka::BatchCursor cursor(source.batches);
  bool is_damaged = false;
  for (auto batch = cursor.Next(); batch && letters.wants_more(); batch = cursor.Next()) {
    if (batch->last_offset() < letters.next()) continue;
    is_damaged = !batch->CrcMatches();
    if (is_damaged) break;
    auto reader = kafka::RecordReader::Open(*batch, max_decompressed_bytes);
    kafka::Record record;
    while (reader.ok() && !batch->is_control() && letters.wants_more() && reader->Next(&record)) {
      letters.AddWithoutRecordsBelow(record.offset);
      if (letters.wants_more() && letters.next() == record.offset) letters.Add(record.key, record.value);
    }
    letters.AddWithoutRecordsBelow(batch->last_offset() + 1);
  }
  StatusOr<std::vector<DeadLetterBatch>> built = letters.Build();
  if (built.ok() && built->empty() && (is_damaged || !cursor.status().ok()))
    return MakeStatus(StatusCode::kDataLoss, "the batch at offset {} is damaged", letters.next().value());
  return built;
}

}  // namespace dohle::server
