#include "tests/product/promises/keyed_producer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/kafka/key_order.h"
#include "tests/product/promises/reader.h"

namespace dohle::product::promises {
namespace {

// The hash of the key number i has the remainder i, so a divisor of this number of partitions leaves none empty.
constexpr uint32_t kKeyCount = 48;
// Half of the records have one of the first keys, so that writers often meet in a key.
constexpr uint32_t kHotKeyCount = 12;
constexpr int64_t kMetadataMaxAgeMs = 300'000;
// The brokers treat a producer according to its library when a topic grows.
constexpr char kJavaSoftwareName[] = "apache-kafka-java";
constexpr Backoff kJavaRetryBackoff = Backoff::FromMs(100, 1000);

uint32_t JavaHash(std::string_view key) { return kafka::KeyHash(kafka::Partitioner::kMurmur2, key); }

}  // namespace

KeyedProducer::KeyedProducer(const sim::ClientContext& context, History& history, Journal& journal,
                             std::string topic, std::string name, ProducerKind kind,
                             bool refuses_late_records)
    : context_(context),
      history_(history),
      journal_(journal),
      topic_(std::move(topic)),
      kind_(kind),
      refuses_late_records_(refuses_late_records),
      random_(context.env.random.Below(UINT64_MAX)),
      metadata_(context.env, context.brokers, name, context.kind),
      client_(context.env, context.brokers, name, context.kind),
      writer_{context, client_, journal, kJavaRetryBackoff, [this] { outdated_ = true; }},
      keys_(kKeyCount) {
  for (sim::Client* client : {&metadata_, &client_}) client->set_software_name(kJavaSoftwareName);
  for (uint32_t number = 0, found = 0; found < kKeyCount; ++number) {
    std::string key = fmt::format("key{}", number);
    std::string& place = keys_[JavaHash(key) % kKeyCount];
    if (!place.empty()) continue;
    place = std::move(key);
    ++found;
  }
  next_key_ = random_.Below(kKeyCount);
}

void KeyedProducer::Start() { env::Spawn(client_.executor(), KeepMetadata()); }

env::Task<void> KeyedProducer::KeepMetadata() {
  for (int64_t refreshed_ms = 0; !context_.control.stopping;) {
    co_await env::Sleep(kJavaRetryBackoff.initial);
    if (frozen_) continue;
    outdated_ |= metadata_.DropClosedConnections();
    // A real producer has only one connection to each broker, so the one for its metadata is lost too.
    if (client_.DropClosedConnections() || (transactions_ && transactions_->DropClosedConnections())) {
      metadata_.Disconnect();
      outdated_ = true;
    }
    if (!std::exchange(outdated_, false) && client_.wall_ms() - refreshed_ms < kMetadataMaxAgeMs) continue;
    const StatusOr<TopicShape> shape = co_await LookUpTopic(&metadata_, topic_);
    if (!shape.ok()) {
      outdated_ = true;
      co_await env::Sleep(kJavaRetryBackoff.max);
      continue;
    }
    refreshed_ms = client_.wall_ms();
    // librdkafka fails the queued records of a partition that disappears.
    if (shape->partitions < partitions_)
      journal_.Fail(
          fmt::format("{} saw the number of partitions fall to {}", client_.id(), shape->partitions));
    if (std::exchange(partitions_, shape->partitions) > 0) continue;
    env::Spawn(client_.executor(), kind_ == ProducerKind::kTransactional ? Transact() : Produce());
  }
}

void KeyedProducer::Enqueue(int count) {
  for (int i = 0; i < count; ++i) {
    const std::string& key = keys_[i % 2 == 0 ? next_key_++ % kKeyCount : random_.Below(kHotKeyCount)];
    const auto index = static_cast<int32_t>(JavaHash(key) % static_cast<uint32_t>(partitions_));
    KeyedSend& send = history_.keyed_sends.emplace_back(
        KeyedSend{client_.id(), kind_, client_.wall_ms(), {}, partitions_, !refuses_late_records_});
    lanes_[index].queue.push_back({{.partition = {topic_, PartitionIndex(index)}, .key = key}, &send});
  }
}

std::vector<sim::WrittenRecord> KeyedProducer::TakeBatch(Lane& lane, int number) {
  const std::deque<sim::Transaction>& transactions = history_.writes.transactions;
  const auto at = static_cast<size_t>(number);
  int index = at < transactions.size() ? static_cast<int>(transactions[at].records.size()) : 0;
  std::vector<sim::WrittenRecord> records;
  for (Queued& queued : std::exchange(lane.queue, {})) {
    queued.send->id = {number, index++};
    records.push_back(std::move(queued.record));
  }
  return records;
}

env::Task<void> KeyedProducer::Produce() {
  while (!context_.control.stopping) {
    // A process that thaws can send records before it notices its closed connections.
    Enqueue(kind_ == ProducerKind::kBusy ? 3 + burst_ : 6);
    frozen_ = false;
    for (auto& [index, lane] : lanes_) {
      if (!lane.queue.empty() && !std::exchange(lane.draining, true))
        env::Spawn(client_.executor(), Drain(index));
    }
    if (kind_ == ProducerKind::kBusy) {
      co_await env::Sleep(absl::Milliseconds(random_.Between(200, 1800)));
      continue;
    }
    co_await env::Sleep(absl::Seconds(2));
    frozen_ = kind_ == ProducerKind::kFrozen;
    co_await env::Sleep(absl::Milliseconds(random_.Between(5000, 45'000)));
  }
}

env::Task<void> KeyedProducer::Drain(int32_t index) {
  Lane& lane = lanes_.at(index);
  while (!lane.queue.empty() && !journal_.killed()) {
    const std::string where = fmt::format("{} in {}-{}", client_.id(), topic_, index);
    Wait* wait = journal_.BeginWait(where);
    co_await writer_.AwaitProducerId(&lane.producer);
    std::vector<sim::WrittenRecord> records =
        TakeBatch(lane, static_cast<int>(history_.writes.transactions.size()));
    const kafka::ErrorCode error = co_await writer_.Write(&lane.producer, std::move(records));
    journal_.EndWait(wait);
    if (error == kafka::ErrorCode::kNone) continue;
    lane.producer.producer_id = kNoProducerId;
    // This is the error that the guide announces for a producer that has missed the growth.
    if (!refuses_late_records_ || kind_ != ProducerKind::kFrozen || error != kafka::ErrorCode::kInvalidRecord)
      journal_.Fail(fmt::format("a send of {} failed with {}", where, kafka::Name(error)), error);
  }
  lane.draining = false;
}

env::Task<void> KeyedProducer::Transact() {
  const sim::TransactionalOptions options{
      .transactional_id = client_.id(), .duplicates = false, .software_name = kJavaSoftwareName};
  sim::TransactionalProducer& producer = transactions_.emplace(context_, options);
  while (!context_.control.stopping) {
    Wait* wait = journal_.BeginWait("the transactions of " + client_.id());
    const bool begun = co_await producer.Begin();
    bool succeeded = begun;
    // The pause between the two rounds lets a transaction span a switch, or stay open below a barrier.
    for (int round = 0; round < 2 && succeeded && !journal_.killed(); ++round) {
      Enqueue(2);
      for (auto& entry : lanes_) {
        if (entry.second.queue.empty() || !succeeded) continue;
        std::vector<sim::WrittenRecord> records = TakeBatch(entry.second, producer.transaction_number());
        succeeded = co_await producer.SendRecords(std::move(records));
      }
      co_await env::Sleep(absl::Milliseconds(random_.Between(0, 2000)));
    }
    lanes_.clear();
    const kafka::ErrorCode error = producer.last_error();
    if (succeeded && !journal_.killed() && random_.Chance(0.7)) {
      succeeded = co_await producer.Commit();
    } else if (begun) {
      const bool aborted = co_await producer.Abort();
      succeeded = succeeded && aborted;
    }
    journal_.EndWait(wait);
    if (!succeeded) {
      outdated_ = true;
      const kafka::ErrorCode cause = error != kafka::ErrorCode::kNone ? error : producer.last_error();
      journal_.Fail(fmt::format("a transaction of {} failed with {}", client_.id(), kafka::Name(cause)),
                    cause);
    }
    co_await env::Sleep(absl::Milliseconds(random_.Between(100, 1000)));
  }
}

}  // namespace dohle::product::promises
