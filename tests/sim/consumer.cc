#include "tests/sim/consumer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/kafka/messages/fetch_request.h"
#include "lib/kafka/messages/fetch_response.h"
#include "lib/kafka/messages/offset_commit_request.h"
#include "lib/kafka/messages/offset_commit_response.h"
#include "lib/kafka/messages/offset_fetch_request.h"
#include "lib/kafka/messages/offset_fetch_response.h"
#include "lib/kafka/record.h"

namespace dohle::sim {
namespace {

using kafka::ErrorCode;

constexpr int16_t kFetchVersion = 12;
constexpr int16_t kOffsetFetchVersion = 9;
constexpr int16_t kOffsetCommitVersion = 9;
constexpr int32_t kPollMs = 400;
constexpr int32_t kQuietPollMs = 700;

Status Decode(std::string_view bytes, int64_t from, MonotonicTime now, Fetched* fetched) {
  fetched->next_offset = from;
  kafka::BatchCursor cursor(bytes);
  while (const auto batch = cursor.Next()) {
    DOHLE_RETURN_IF_ERROR(kafka::CheckCrc(*batch));
    fetched->gap |= batch->base_offset().value() > fetched->next_offset;
    fetched->next_offset = batch->next_offset().value();
    DOHLE_ASSIGN_OR_RETURN(kafka::RecordReader reader, kafka::RecordReader::Open(*batch, 1 << 20));
    kafka::Record record;
    while (reader.Next(&record)) {
      if (record.offset.value() < from) continue;
      fetched->records.push_back({record.offset.value(), std::string(record.value.value_or("")), now});
    }
    DOHLE_RETURN_IF_ERROR(reader.status());
  }
  return cursor.status();
}

}  // namespace

kafka::FetchRequest FetchRequestOf(const TopicPartition& where, int64_t offset, int32_t wait_ms) {
  kafka::FetchRequest request;
  request.max_wait_ms = wait_ms;
  request.min_bytes = 1;
  request.max_bytes = 1 << 20;
  auto& topic = request.topics.emplace_back();
  topic.topic = kafka::Text::Copy(where.topic);
  auto& partition = topic.partitions.emplace_back();
  partition.partition = where.partition.value();
  partition.fetch_offset = offset;
  partition.partition_max_bytes = 64 << 10;
  return request;
}

env::Task<StatusOr<Fetched>> FetchFrom(Client* client, TopicPartition partition, int64_t offset,
                                       int32_t wait_ms) {
  const MonotonicTime asked_at = client->now();
  kafka::FetchRequest request = FetchRequestOf(partition, offset, wait_ms);
  auto response = co_await client->Call<kafka::FetchResponse>(RequestTarget::LeaderOf(partition),
                                                              std::move(request), kFetchVersion);
  if (!response.ok()) co_return response.status();
  Fetched fetched;
  fetched.error = response->message.error_code;
  if (fetched.error != 0) co_return fetched;
  const auto& data = response->message.responses.at(0).partitions.at(0);
  fetched.error = data.error_code;
  if (fetched.error != 0) client->Forget(RequestTarget::LeaderOf(partition));
  fetched.high_watermark = data.high_watermark;
  fetched.log_start_offset = data.log_start_offset;
  const std::string_view bytes = data.records ? data.records->contiguous() : std::string_view();
  Status decoded = Decode(bytes, offset, asked_at, &fetched);
  if (!decoded.ok()) co_return MakeStatus(StatusCode::kDataLoss, "{}", Message(decoded));
  co_return fetched;
}

env::Task<StatusOr<int64_t>> FetchCommitted(Client* client, std::string group, TopicPartition partition,
                                            bool require_stable, int32_t* leader_epoch) {
  kafka::OffsetFetchRequest request;
  request.require_stable = require_stable;
  auto& of_group = request.groups.emplace_back();
  of_group.group_id = kafka::Text::Copy(group);
  auto& topic = of_group.topics->emplace_back();
  topic.name = kafka::Text::Copy(partition.topic);
  topic.partition_indexes = {partition.partition.value()};
  auto response = co_await client->Call<kafka::OffsetFetchResponse>(RequestTarget::CoordinatorOf(group),
                                                                    std::move(request), kOffsetFetchVersion);
  if (!response.ok()) co_return response.status();
  const auto& result = response->message.groups.at(0);
  int16_t error = result.error_code;
  if (error == 0) error = result.topics.at(0).partitions.at(0).error_code;
  if (kafka::ErrorFromCode(error) == ErrorCode::kUnstableOffsetCommit)
    co_return MakeStatus(StatusCode::kFailedPrecondition, "an open transaction may change the offset");
  if (error != 0) {
    client->Forget(RequestTarget::CoordinatorOf(group));
    co_return MakeStatus(StatusCode::kUnavailable, "{}", kafka::Name(kafka::ErrorFromCode(error)));
  }
  const auto& committed = result.topics.at(0).partitions.at(0);
  if (leader_epoch != nullptr) *leader_epoch = committed.committed_leader_epoch;
  co_return committed.committed_offset;
}

Consumer::Consumer(env::Env& env, std::vector<env::Endpoint> brokers, History& history, Control& control,
                   ConsumerOptions options)
    : env_(env),
      client_(env, std::move(brokers), fmt::format("consumer-{}", options.number)),
      history_(history),
      control_(control),
      options_(std::move(options)),
      coordinator_(RequestTarget::CoordinatorOf(options_.group)),
      member_(client_, options_.group, options_.partitions) {}

env::Task<void> Consumer::Run() {
  ++control_.running;
  while (!control_.stopping) {
    bool going = co_await member_.Join();
    if (going) going = co_await StartFromCommitted();
    while (going && !control_.stopping) going = co_await Consume();
    client_.Forget(coordinator_);
    co_await env::Sleep(absl::Milliseconds(100 + static_cast<int64_t>(env_.random.Below(400))));
  }
  co_await member_.Leave();
  client_.Disconnect();
  --control_.running;
}

env::Task<bool> Consumer::StartFromCommitted() {
  positions_.clear();
  for (const TopicPartition& partition : member_.assignment()) positions_[partition] = 0;
  const std::map<TopicPartition, int64_t> assigned = positions_;
  for (const auto& [partition, unused] : assigned) {
    const MonotonicTime asked_at = client_.now();
    auto committed = co_await FetchCommitted(&client_, options_.group, partition);
    if (!committed.ok()) co_return false;
    history_.SawCommitted({options_.group, partition}, *committed, asked_at, client_.now());
    positions_[partition] = std::max<int64_t>(0, *committed);
  }
  co_return true;
}

env::Task<bool> Consumer::Consume() {
  const std::map<TopicPartition, int64_t> assigned = positions_;
  for (const auto& [partition, unused] : assigned) {
    const bool read = co_await Read(partition);
    if (!read) co_return false;
  }
  if (env_.random.Below(6) == 0) {
    const bool committed = co_await Commit();
    if (!committed) co_return false;
  }
  if (env_.random.Below(60) == 0) {
    co_await member_.Leave();
    co_return false;
  }
  co_return co_await member_.KeepAlive();
}

env::Task<bool> Consumer::Read(TopicPartition partition) {
  const int64_t position = positions_[partition];
  auto fetched = co_await FetchFrom(&client_, partition, position, control_.quiet ? kQuietPollMs : kPollMs);
  if (!fetched.ok()) {
    if (absl::IsDataLoss(fetched.status()) && !history_.DiskMayBeCorrupting(client_.now())) {
      history_.Violation(fmt::format("{} at {}: the fetched data is not a valid batch: {}",
                                     ToString(partition), position, Message(fetched.status())));
    }
    co_return false;
  }
  if (kafka::ErrorFromCode(fetched->error) == ErrorCode::kOffsetOutOfRange) {
    // Only a power cut or a corrupting disk may remove records that were read or committed.
    if (history_.IsGuaranteed(partition.topic, MonotonicTime()) &&
        history_.IsGuaranteed("__consumer_offsets", MonotonicTime()) &&
        !history_.DiskMayBeCorrupting(client_.now())) {
      history_.Violation(fmt::format("{}: at {:.3f} s offset {} is out of range", ToString(partition),
                                     static_cast<double>(client_.now().nanoseconds()) * 1e-9, position));
    }
    positions_[partition] = 0;
  }
  if (fetched->error != 0) co_return kafka::ErrorFromCode(fetched->error) == ErrorCode::kOffsetOutOfRange;
  if (history_.DiskMayBeCorrupting(client_.now())) co_return true;  // The same offset is read again later.
  // A broker replaces a corrupt batch without a second copy with an empty one, which consumers skip.
  const bool may_be_empty = !fetched->gap && history_.DiskMayBeCorrupting(MonotonicTime());
  int64_t next = position;
  for (const ReadRecord& record : fetched->records) {
    if (record.offset < next || (record.offset > next && !may_be_empty)) {
      history_.Violation(
          fmt::format("{}: read offset {}, but expected {}", ToString(partition), record.offset, next));
    }
    next = record.offset + 1;
    history_.Read(partition, record.offset, record.value, record.at);
  }
  positions_[partition] = may_be_empty ? std::max(next, fetched->next_offset) : next;
  co_return true;
}

env::Task<bool> Consumer::Commit() {
  const MonotonicTime sent_at = client_.now();
  kafka::OffsetCommitRequest request;
  request.group_id = kafka::Text::Copy(options_.group);
  request.generation_id_or_member_epoch = member_.generation();
  request.member_id = kafka::Text::Copy(member_.member_id());
  const std::map<TopicPartition, int64_t> committing = positions_;
  for (const auto& [partition, position] : committing) {
    auto& topic = request.topics.emplace_back();
    topic.name = kafka::Text::Copy(partition.topic);
    auto& one = topic.partitions.emplace_back();
    one.partition_index = partition.partition.value();
    one.committed_offset = position;
  }
  auto response = co_await client_.Call<kafka::OffsetCommitResponse>(coordinator_, std::move(request),
                                                                     kOffsetCommitVersion);
  if (!response.ok()) co_return false;
  bool all = true;
  for (const auto& topic : response->message.topics) {
    for (const auto& one : topic.partitions) {
      const TopicPartition partition{std::string(topic.name.view()), PartitionIndex(one.partition_index)};
      if (one.error_code != 0) {
        all = false;
      } else {
        history_.Committed({options_.group, partition}, committing.at(partition), sent_at, client_.now());
      }
    }
  }
  co_return all;
}

}  // namespace dohle::sim
