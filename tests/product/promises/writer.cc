#include "tests/product/promises/writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/kafka/messages/init_producer_id_request.h"
#include "lib/kafka/messages/init_producer_id_response.h"
#include "lib/kafka/messages/produce_response.h"
#include "tests/product/promises/reader.h"
#include "tests/sim/producer.h"

namespace dohle::product::promises {

env::Task<Status> WriteOne(sim::Client* client, std::string topic, int32_t turn, size_t bytes,
                           std::string key) {
  DOHLE_CO_ASSIGN_OR_RETURN(const TopicShape shape, co_await LookUpTopic(client, topic));
  const TopicPartition partition{topic, PartitionIndex(turn % shape.partitions)};
  const kafka::BatchOptions options;
  kafka::RecordBatchBuilder builder(options);
  const std::string text = fmt::format("record {} at {}", turn, client->wall_ms());
  builder.Append(client->wall_ms(), key.empty() ? text : key, bytes == 0 ? text : std::string(bytes, 'x'));
  const sim::RequestTarget leader = sim::RequestTarget::LeaderOf(partition);
  kafka::ProduceRequest request = sim::ProduceRequestOf(partition, builder);
  const auto response = co_await client->Call<kafka::ProduceResponse>(leader, std::move(request), 12);
  if (!response.ok()) co_return response.status();
  const int16_t error = response->message.responses.at(0).partition_responses.at(0).error_code;
  if (error == 0) co_return OkStatus();
  client->Forget(leader);
  co_return UnavailableError("writing to {} failed with {}", ToString(partition),
                             kafka::Name(kafka::ErrorFromCode(error)));
}

Wait* Journal::BeginWait(std::string what) {
  if (killed_) return nullptr;
  Wait* wait = &history_.waits.emplace_back(Wait{std::move(what), clock_.WallTimeMs()});
  open_waits_.insert(wait);
  return wait;
}

void Journal::EndWait(Wait* wait) {
  if (open_waits_.erase(wait) > 0) wait->until_ms = clock_.WallTimeMs();
}

void Journal::Fail(std::string what, kafka::ErrorCode error) {
  if (killed_) return;
  history_.failures.push_back({std::move(what), clock_.WallTimeMs(), error});
}

void Journal::Kill() {
  while (!open_waits_.empty()) EndWait(*open_waits_.begin());
  killed_ = true;
}

bool Journal::WaitsSince(int64_t ms) const {
  return std::ranges::any_of(open_waits_, [ms](const Wait* wait) { return wait->from_ms < ms; });
}

env::Task<void> IdempotentWriter::AwaitProducerId(kafka::BatchOptions* producer) {
  for (int failures = 0; producer->producer_id == kNoProducerId && !journal.killed(); ++failures) {
    kafka::InitProducerIdRequest init;
    init.transactional_id.reset();
    const auto granted =
        co_await client.Call<kafka::InitProducerIdResponse>(sim::RequestTarget::Any(), std::move(init), 5);
    if (granted.ok() && granted->message.error_code == 0) {
      producer->producer_id = ProducerId(granted->message.producer_id);
      producer->producer_epoch = ProducerEpoch(granted->message.producer_epoch);
      producer->base_sequence = 0;
    } else {
      co_await env::Sleep(backoff.Delay(failures));
    }
  }
}

env::Task<kafka::ErrorCode> IdempotentWriter::Write(kafka::BatchOptions* producer,
                                                    std::vector<sim::WrittenRecord> records) {
  using kafka::ErrorCode;
  constexpr int64_t kDeliveryTimeoutMs = 120'000;
  const sim::RequestTarget leader = sim::RequestTarget::LeaderOf(records.front().partition);
  const int number = static_cast<int>(context.history.transactions.size());
  sim::Transaction& batch = context.history.transactions.emplace_back();
  batch.commit = sim::CommitState::kUnknown;
  const kafka::ProduceRequest request = sim::RecordBatch(context, number, *producer, std::move(records));
  producer->base_sequence += static_cast<int32_t>(batch.records.size());
  const int64_t deadline_ms = client.wall_ms() + kDeliveryTimeoutMs;
  for (int failures = 0; !journal.killed(); ++failures) {
    const auto response = co_await client.Call<kafka::ProduceResponse>(leader, request, 12);
    const auto* result =
        response.ok() ? &response->message.responses.at(0).partition_responses.at(0) : nullptr;
    const ErrorCode error = result ? kafka::ErrorFromCode(result->error_code) : ErrorCode::kNetworkException;
    if (error == ErrorCode::kNone) {
      batch.commit = sim::CommitState::kAcknowledged;
      batch.commit_times.acknowledged_ms = client.wall_ms();
      sim::RecordAcknowledgement(batch, batch.records.size(), result->base_offset, client.wall_ms());
      break;
    }
    if (result != nullptr && result->base_offset >= 0) {
      int64_t offset = result->base_offset;
      for (sim::WrittenRecord& record : batch.records) record.unconfirmed_offset = offset++;
    }
    // The application may send such records again, so the log must not have them.
    if (error == ErrorCode::kInvalidRecord) batch.commit = sim::CommitState::kRefused;
    if (!kafka::IsRetriable(error) || client.wall_ms() >= deadline_ms) co_return error;
    client.Forget(leader);
    if (on_retry) on_retry();
    co_await env::Sleep(backoff.Delay(failures));
  }
  co_return ErrorCode::kNone;
}

}  // namespace dohle::product::promises
