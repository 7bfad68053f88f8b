#include "broker/server/dead_letters/dead_letter_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <utility>

#include "absl/strings/match.h"
#include "broker/server/adapters/coordinator_route.h"
#include "broker/server/fetch/remote_reads.h"
#include "broker/server/node/auto_topic_creation.h"
#include "broker/storage/files/segment_place.h"
#include "lib/base/java_text.h"
#include "lib/env/for_each_bounded.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/messages/produce_request.h"
#include "lib/kafka/messages/produce_response.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;

constexpr int16_t kShareVersionWithDeadLetters = 2;
constexpr int64_t kDeadLetterReadBytes = 1 << 20;
constexpr int32_t kDeadLetterTimeoutMs = 10'000;
constexpr absl::Duration kDeadLetterDownloadWait = absl::Seconds(1);
// This version names the topic by its id, so a letter cannot reach a new topic that has other settings.
constexpr kafka::VersionRange kDeadLetterProduceVersions{13, 13};

// Returns whether a Produce or CreateTopics request would fail again until an administrator changes a setting or an ACL.
bool ForbidsDeadLetters(ErrorCode error) {
  return error == ErrorCode::kTopicAuthorizationFailed || error == ErrorCode::kInvalidTopicException ||
         error == ErrorCode::kPolicyViolation || error == ErrorCode::kMessageTooLarge ||
         error == ErrorCode::kRecordListTooLarge || error == ErrorCode::kInvalidRecord ||
         error == ErrorCode::kInvalidTimestamp;
}

std::string_view TrimmedSetting(const kafka::ConfigMap& settings, std::string_view key) {
  const auto found = settings.find(key);
  return found == settings.end() ? std::string_view() : JavaTrim(found->second);
}

env::Task<Status> SendQueuedDeadLetters(kafka::client::NodeClient& client,
                                        std::deque<QueuedDeadLetters>& waiting) {
  QueuedDeadLetters letters = std::move(waiting.front());
  waiting.pop_front();
  kafka::ProduceRequest request;
  request.transactional_id.reset();
  request.acks = -1;
  request.timeout_ms = kDeadLetterTimeoutMs;
  auto& topic = request.topic_data.emplace_back();
  topic.topic_id = letters.topic_id;
  auto& data = topic.partition_data.emplace_back();
  data.index = letters.partition.value();
  data.records.emplace(std::move(letters.bytes));
  const auto response =
      co_await client.Call<kafka::ProduceResponse>(std::move(request), kDeadLetterProduceVersions);
  if (!response.ok() || response->message.responses.empty() ||
      response->message.responses[0].partition_responses.empty()) {
    letters.Fail();
  } else {
    letters.done->Set(kafka::ErrorFromCode(response->message.responses[0].partition_responses[0].error_code));
  }
  co_return response.status();
}

kafka::client::BatchQueueOptions DeadLetterQueueOptions(NodeId node_id) {
  return {.client = {.connection = {fmt::format("broker-{}-dead-letters", node_id.value()), absl::Seconds(3),
                                    absl::Milliseconds(kDeadLetterTimeoutMs) + absl::Seconds(5)},
                     .backoff = Backoff::FromMs(50, 500)},
          // The responses of a connection keep their order, so a slow partition would delay all others.
          .connections_per_node = kafka::client::kMaxRequestsPerNode,
          .subject = "dead letters"};
}

}  // namespace

struct DeadLetterWriter::Attempt {
  void Finish(std::span<const share::DeadLetterRange> ranges, int64_t& count) {
    for (const share::DeadLetterRange& range : ranges) count += range.size();
    outcome.finished.insert(outcome.finished.end(), ranges.begin(), ranges.end());
  }
  void Drop(std::span<const share::DeadLetterRange> ranges, std::string_view reason) {
    log::LimitedWarning(
        "server",
        "Share group {:.256} finishes records from offset {} of {} without dead letters in topic "
        "\"{:.256}\". {}",
        source.group_id, ranges.front().first.value(), ToString(source.partition), topic_name, reason);
    Finish(ranges, outcome.counts.dropped_letters);
  }
  void Postpone(std::string_view reason) {
    log::LimitedWarning(
        "server",
        "Cannot write the dead letters of share group {:.256} for {} to topic {:.256}, and will try "
        "again: {}. Make the topic writable, or change errors.deadletterqueue.topic.name.",
        source.group_id, ToString(source.partition), topic_name, reason);
    outcome.failed = true;
  }

  const metadata::ImagePtr image;
  DeadLetterSource source;
  std::string_view topic_name = {};  // It borrows from `image`.
  std::vector<DeadLetterBatch> batches = {};
  DeadLetterOutcome outcome = {};
};

DeadLetterWriter::DeadLetterWriter(env::Env& env, Parts parts)
    : clock_(env.clock),
      parts_(parts),
      queue_(env.transport, *env.executors.front(),
             DeadLetterQueueOptions(parts.config.startup_config().config.node_id), &SendQueuedDeadLetters) {}

bool DeadLetterWriter::IsEnabled(std::string_view group_id) const {
  const metadata::ImagePtr image = parts_.metadata.Current();
  return !DeadLetterTopicName(image->configs.Find(metadata::ConfigResourceType::kGroup, group_id)).empty() &&
         image->features.Level(metadata::kShareVersion) >= kShareVersionWithDeadLetters;
}

env::Task<DeadLetterOutcome> DeadLetterWriter::Write(const std::string& group_id, replica::Partition& source,
                                                     const std::vector<share::DeadLetterRange>& ranges) {
  Attempt attempt{parts_.metadata.Current(), {group_id, source.name(), ranges}};
  const std::shared_ptr<const LoadedConfig> broker = parts_.config.Current();
  const kafka::ConfigMap& group = attempt.image->configs.Find(metadata::ConfigResourceType::kGroup, group_id);
  attempt.topic_name = DeadLetterTopicName(group);
  const metadata::TopicImage* topic = attempt.image->topics.Find(attempt.topic_name);
  const kafka::ConfigMap& overrides = attempt.image->configs.Topic(attempt.topic_name);
  const kafka::TopicSettings settings = WithOverrides(broker->config.topic_defaults, overrides);
  const std::string_view refusal =
      DeadLetterRefusal(attempt.topic_name, topic == nullptr ? nullptr : &settings, broker->config);
  if (!refusal.empty()) {
    attempt.Drop(ranges, refusal);
  } else if (topic == nullptr) {
    co_await CreateTopic(attempt);
  } else if (!settings.dohle_link_source.empty()) {
    attempt.Postpone("the topic is a read-only mirror of another cluster");
  } else if (topic->partition_count() == 0 || memory_bytes_ >= kMaxMemoryBytes) {
    attempt.outcome.failed = true;
  } else {
    const DeadLetterTopic target{
        topic->partition_count(), static_cast<size_t>(settings.max_message_bytes), settings.cleanup_compact,
        kafka::ParsePartitioner(TrimmedSetting(overrides, kafka::kPartitionerProperty))};
    const std::string_view copy = TrimmedSetting(group, "errors.deadletterqueue.copy.record.enable");
    memory_bytes_ += kDeadLetterReadBytes;
    const Status built =
        co_await Build(attempt, source, target, absl::EqualsIgnoreCase({copy.data(), copy.size()}, "true"));
    if (!built.ok()) attempt.Postpone(fmt::format("the records cannot be read: {}", Message(built)));
    if (attempt.batches.empty()) attempt.outcome.failed = true;
    int64_t bytes = 0;
    for (const DeadLetterBatch& batch : attempt.batches) bytes += std::ssize(batch.bytes);
    memory_bytes_ += bytes - kDeadLetterReadBytes;
    const auto send = [&](size_t i) { return Send(attempt, attempt.batches[i]); };
    co_await env::ForEachBounded(attempt.batches.size(), kafka::client::kMaxRequestsPerNode, send);
    memory_bytes_ -= bytes;
  }
  co_return std::move(attempt.outcome);
}

env::Task<void> DeadLetterWriter::CreateTopic(Attempt& attempt) {
  const Status created = co_await CreateDeadLetterTopic(parts_.controller, std::string(attempt.topic_name));
  const ErrorCode error = kafka::client::KafkaError(created).value_or(ErrorCode::kNone);
  if (created.ok() || error == ErrorCode::kTopicAlreadyExists) {
    attempt.outcome.failed = true;  // The next attempt finds the topic in the metadata.
  } else if (ForbidsDeadLetters(error)) {
    attempt.Drop(attempt.source.ranges, fmt::format("The topic cannot be created: {}", Message(created)));
  } else {
    attempt.Postpone(fmt::format("the topic cannot be created: {}", Message(created)));
  }
}

env::Task<Status> DeadLetterWriter::Build(Attempt& attempt, replica::Partition& source, DeadLetterTopic topic,
                                          bool copies) {
  DeadLetterSource read = attempt.source;
  const Offset first = read.ranges.front().first;
  read.copy_from = read.ranges.back().last + 1;
  replica::FetchedPartition fetched;
  if (copies) {
    replica::FetchOptions options{.offset = first, .max_bytes = kDeadLetterReadBytes, .min_one_batch = true};
    fetched = co_await source.Fetch(std::move(options), nullptr);
    RemoteReads remote(nullptr, "");
    if (fetched.remote_read != nullptr) remote.Read(fetched);
    if (fetched.remote_read != nullptr) {
      co_await remote.waiter()->WaitFor(kDeadLetterDownloadWait);
      remote.Read(fetched);
    }
    // Retention may have removed the records.
    if (first >= fetched.log_start_offset && !fetched.status.ok()) co_return fetched.status;
    // A read also finds nothing if compaction has removed all batches up to the high watermark.
    const bool is_gap = fetched.remote_read == nullptr && fetched.records.length == 0 && !fetched.at_end;
    read.copy_from = std::max(fetched.log_start_offset, is_gap ? first + 1 : first);
  }
  Status status;
  const int64_t now_ms = clock_.WallTimeMs();
  const auto build = [&] {
    const StatusOr<std::string> bytes = storage::ReadIntoMemory(fetched.records);
    status = bytes.status();
    if (!status.ok()) return;
    read.batches = *bytes;
    StatusOr<std::vector<DeadLetterBatch>> built =
        BuildDeadLetters(read, topic, RecordWorkers::kMaxLightBytes, now_ms);
    status = built.status();
    if (built.ok()) attempt.batches = *std::move(built);
  };
  co_await parts_.workers.light.Run("dead letters", build);
  co_return status;
}

env::Task<void> DeadLetterWriter::Send(Attempt& attempt, DeadLetterBatch& batch) {
  const metadata::TopicImage& topic = *attempt.image->topics.Find(attempt.topic_name);
  const metadata::PartitionRegistration* partition = topic.Partition(batch.partition);
  const NodeId leader = partition == nullptr ? kNoNode : partition->leader;
  std::optional<env::Endpoint> endpoint = metadata::EndpointOf(
      *attempt.image, leader, parts_.config.startup_config().config.listeners.inter_broker_listener);
  ErrorCode error = ErrorCode::kLeaderNotAvailable;
  if (endpoint) {
    const auto done = std::make_shared<env::OneShot<ErrorCode>>();
    queue_.Push(leader, std::move(endpoint), {topic.id, batch.partition, std::move(batch.bytes), done});
    const std::optional<ErrorCode> result = co_await done->WaitForever();
    error = *result;
  }
  share::DeliveryCounts& counts = attempt.outcome.counts;
  ++counts.letter_requests;
  if (error == ErrorCode::kNone) co_return attempt.Finish(batch.ranges, counts.written_letters);
  ++counts.failed_letter_requests;
  // The topic has grown, and the next attempt sends the key to its new partition.
  const bool has_moved = error == ErrorCode::kInvalidRecord && batch.is_hashed;
  if (ForbidsDeadLetters(error) && !has_moved) {
    attempt.Drop(batch.ranges,
                 fmt::format("The topic refuses them with {}. Check its settings and the brokers' ACLs.",
                             kafka::Name(error)));
  } else {
    attempt.Postpone(kafka::Name(error));
  }
}

void DeadLetterWriter::DisconnectFencedBrokers(const metadata::MetadataImage& image) {
  queue_.DisconnectIf([&image](NodeId broker) { return IsFencedOrGone(image, broker); });
}

}  // namespace dohle::server
