#include "tests/sim/backup/clients.h"

#include <algorithm>
#include <utility>

#include "lib/kafka/messages/delete_topics_request.h"
#include "lib/kafka/messages/delete_topics_response.h"
#include "lib/kafka/messages/offset_commit_request.h"
#include "lib/kafka/messages/offset_commit_response.h"
#include "lib/kafka/messages/produce_response.h"
#include "tests/sim/admin.h"
#include "tests/sim/archive.h"
#include "tests/sim/backup/reader.h"
#include "tests/sim/transactions/disruptor.h"
#include "tests/sim/transactions/writer.h"

namespace dohle::sim::backups {

Clients::Clients(env::Env& env, std::vector<env::Endpoint> brokers, Timeline& timeline, Control& control)
    : context_{env, brokers, timeline.writes, control},
      timeline_(timeline),
      client_(env, brokers, "plain"),
      admin_(env, brokers, "administrator") {}

env::Task<Status> Clients::SetUp() {
  const std::vector<RequestTarget> coordinators{RequestTarget::CoordinatorOf(kPlainGroup),
                                                RequestTarget::TransactionCoordinatorOf("any")};
  for (const RequestTarget& coordinator : coordinators)
    DOHLE_CO_RETURN_IF_ERROR((co_await admin_.LookUpCoordinator(coordinator)).status());
  const std::vector<NewTopic> topics{
      {.name = kLedger, .partitions = 2},
      {.name = kTiered, .partitions = 2, .configs = {{"remote.storage.enable", "true"}}},
      {.name = kKeyed,
       .configs = {{"cleanup.policy", "compact"},
                   {"segment.ms", "1000"},
                   {"delete.retention.ms", std::to_string(kTombstoneLifeMs)}}},
      {.name = kGrowing}};
  for (const NewTopic& topic : topics) {
    if (!timeline_.topics.contains(topic.name)) (void)co_await CreateTopic(&admin_, topic);
  }
  for (const NewTopic& topic : topics) DOHLE_CO_RETURN_IF_ERROR((co_await Observe(topic.name)).status());
  const bool upgraded = co_await SetTransactionVersion(&admin_, 2);
  co_return upgraded ? OkStatus() : UnavailableError("transaction.version cannot be set");
}

void Clients::Start() {
  for (size_t i = 0; i < kTransactionalGroups; ++i) {
    producers_.emplace_back(
        context_,
        TransactionalOptions{.transactional_id = kGroups[i], .version2 = i != 1, .reuse_epoch = true});
    env::Spawn(client_.executor(), Repeat(absl::Seconds(3), [this, i] { return TransactWhileHurried(i); }));
  }
  env::Spawn(client_.executor(), Repeat(absl::Seconds(1), [this] { return WriteAndCommit(); }));
  env::Spawn(client_.executor(), Repeat(absl::Seconds(4), [this] { return Recreate(); }));
  env::Spawn(client_.executor(), Repeat(absl::Seconds(10), [this] { return GrowOrTrim(); }));
}

env::Task<void> Clients::Repeat(absl::Duration max_pause, std::function<env::Task<void>()> step) {
  ++context_.control.running;
  while (!context_.control.stopping) {
    co_await step();
    if (!context_.OneIn(3)) co_await env::Sleep(context_.Below(max_pause));
  }
  --context_.control.running;
}

env::Task<StatusOr<std::string>> Clients::Observe(std::string name) {
  const StatusOr<TopicList> topics = co_await ListTopics(&admin_);
  if (!topics.ok()) co_return topics.status();
  if (!topics->contains(name)) co_return absl::NotFoundError(name + " does not exist");
  const ListedTopic& listed = topics->at(name);
  if (name == kRecreated) name += "/" + ToString(listed.id);
  timeline_.topics.try_emplace(name, KnownTopic{listed.id})
      .first->second.sizes.emplace(listed.partitions, admin_.wall_ms());
  co_return name;
}

TopicPartition Clients::DrawPartition(std::vector<std::string> topics) const {
  const std::string& topic = topics[context_.env.random.Below(topics.size())];
  const auto size = static_cast<uint64_t>(timeline_.topics.at(topic).sizes.rbegin()->first);
  return {topic, PartitionIndex(static_cast<int32_t>(context_.env.random.Below(size)))};
}

std::vector<WrittenRecord> Clients::DrawRecords(const TopicPartition& partition) const {
  std::vector<WrittenRecord> records(1 + context_.env.random.Below(2), WrittenRecord{partition});
  if (partition.topic != kKeyed) return records;
  for (WrittenRecord& record : records) {
    // A key is only used for a while, so that no later record hides a lost value or a lost tombstone.
    const absl::Duration time = client_.now().since_origin() + context_.Below(absl::Seconds(12));
    record.key = "k" + std::to_string(absl::ToInt64Seconds(time) / 2);
    record.tombstone = context_.OneIn(3);
  }
  return records;
}

env::Task<void> Clients::Transact(size_t writer) {
  TransactionalProducer& producer = producers_[writer];
  bool sent = co_await producer.Begin();
  if (!sent) co_return;
  const TopicPartition ledger = DrawPartition({kLedger});
  sent = co_await producer.SendRecords(DrawRecords(ledger));
  if (sent && !context_.OneIn(3)) {
    const GroupPosition position{ledger, At(producer.transaction_number()).records.back().offset + 1, -1,
                                 kGroups[writer]};
    sent = co_await producer.SendOffset("", position);
  }
  for (uint64_t left = 1 + context_.env.random.Below(2); sent && left > 0; --left) {
    const TopicPartition partition = DrawPartition({kLedger, kTiered, kTiered, kKeyed, kGrowing});
    sent = co_await producer.SendRecords(DrawRecords(partition));
  }
  if (!hurried_) co_await MaybeStall(context_);
  if (context_.OneIn(25)) {
    producer.Abandon();
  } else if (sent && !context_.OneIn(5)) {
    (void)co_await producer.Commit();
  } else {
    (void)co_await producer.Abort();
  }
}

env::Task<void> Clients::TransactWhileHurried(size_t writer) {
  do {
    co_await Transact(writer);
  } while (hurried_);
}

int Clients::BeginPlain() {
  timeline_.writes.transactions.push_back(
      {.commit = CommitState::kUnknown, .commit_times = {client_.wall_ms()}});
  return static_cast<int>(timeline_.writes.transactions.size()) - 1;
}

void Clients::AcknowledgePlain(int number) {
  At(number).commit = CommitState::kAcknowledged;
  At(number).commit_times.acknowledged_ms = client_.wall_ms();
}

env::Task<StatusOr<int64_t>> Clients::Write(TopicPartition partition) {
  const RequestTarget leader =
      RequestTarget::LeaderOf({partition.topic.substr(0, partition.topic.find('/')), partition.partition});
  DOHLE_CO_RETURN_IF_ERROR((co_await client_.Connect(leader)).status());
  const int number = BeginPlain();
  kafka::ProduceRequest request = RecordBatch(context_, number, {}, DrawRecords(partition));
  // The id keeps a late request out of the next topic with this name.
  request.topic_data[0].name = {};
  request.topic_data[0].topic_id = timeline_.topics.at(partition.topic).id;
  const auto response = co_await client_.Call<kafka::ProduceResponse>(leader, std::move(request), 13);
  if (!response.ok()) co_return response.status();
  const auto& result = response->message.responses.at(0).partition_responses.at(0);
  if (result.error_code != 0) {
    client_.Forget(leader);
    co_return UnavailableError("writing to {} failed with {}", ToString(partition),
                               kafka::Name(kafka::ErrorFromCode(result.error_code)));
  }
  AcknowledgePlain(number);
  RecordAcknowledgement(At(number), At(number).records.size(), result.base_offset, client_.wall_ms());
  co_return At(number).records.back().offset + 1;
}

env::Task<void> Clients::WriteAndCommit() {
  const TopicPartition partition = DrawPartition({kTiered, kKeyed, kKeyed, kKeyed, kGrowing});
  const StatusOr<int64_t> end = co_await Write(partition);
  if (!end.ok() || context_.OneIn(2)) co_return;
  const bool eager = context_.OneIn(5);
  const GroupPosition position{partition, *end + (eager ? 5 : 0), -1, eager ? kEagerGroup : kPlainGroup};
  const int number = BeginPlain();
  At(number).consumed = position;
  kafka::OffsetCommitRequest request;
  request.group_id = kafka::Text::Copy(position.group);
  request.topics.emplace_back().name = kafka::Text::Copy(partition.topic);
  auto& commit = request.topics[0].partitions.emplace_back();
  commit.partition_index = partition.partition.value();
  commit.committed_offset = position.offset;
  commit.committed_metadata = kafka::Text::Copy(std::to_string(number));
  const RequestTarget coordinator = RequestTarget::CoordinatorOf(position.group);
  const auto response =
      co_await client_.Call<kafka::OffsetCommitResponse>(coordinator, std::move(request), 9);
  if (response.ok() && response->message.topics.at(0).partitions.at(0).error_code == 0) {
    AcknowledgePlain(number);
  } else {
    client_.Forget(coordinator);
  }
}

env::Task<Status> Clients::Delete(std::string topic) {
  KnownTopic& known = timeline_.topics.at(topic);
  known.deletion.sent_ms = std::min(known.deletion.sent_ms, admin_.wall_ms());
  kafka::DeleteTopicsRequest request;
  request.timeout_ms = 5000;
  request.topics.emplace_back().topic_id = known.id;
  const auto response =
      co_await admin_.Call<kafka::DeleteTopicsResponse>(RequestTarget::Any(), std::move(request), 6);
  if (!response.ok()) co_return response.status();
  const kafka::ErrorCode error = kafka::ErrorFromCode(response->message.responses.at(0).error_code);
  if (error == kafka::ErrorCode::kNone) known.deletion.acknowledged_ms = admin_.wall_ms();
  if (error == kafka::ErrorCode::kNone || error == kafka::ErrorCode::kUnknownTopicId) co_return OkStatus();
  co_return UnavailableError("deleting {} failed with {}", topic, kafka::Name(error));
}

env::Task<void> Clients::Recreate() {
  const StatusOr<std::string> name = co_await Observe(kRecreated);
  if (!name.ok()) {
    const NewTopic topic{.name = kRecreated,
                         .configs = {{"remote.storage.enable", "true"}, {"segment.ms", "500"}}};
    (void)co_await CreateTopic(&admin_, topic);
  } else if (context_.OneIn(8)) {
    (void)co_await Delete(*name);
  } else if (context_.OneIn(5)) {
    // Disabling the tiering removes the chunks on which the backup relies.
    timeline_.trims.push_back({{*name}, INT64_MAX, admin_.wall_ms()});
    const std::map<std::string, std::string> configs{{"remote.storage.enable", "false"},
                                                     {"remote.log.delete.on.disable", "true"}};
    const bool altered = co_await AlterTopic(&admin_, kRecreated, configs);
    // The request names no id, so it must not be pending when the next topic has chunks.
    if (!altered) co_await Pause(context_.control, absl::Seconds(70));
  } else {
    const TopicPartition partition{*name, PartitionIndex(0)};
    (void)co_await Write(partition);
  }
}

env::Task<void> Clients::GrowOrTrim() {
  constexpr int32_t kMaxPartitions = 3;
  const int32_t size = timeline_.topics.at(kGrowing).sizes.rbegin()->first;
  if (size < kMaxPartitions && context_.OneIn(8)) co_await GrowTopic(&admin_, kGrowing, size + 1);
  (void)co_await Observe(kGrowing);
  const TopicPartition partition =
      context_.OneIn(2) ? DrawPartition({kGrowing}) : TopicPartition{kTiered, PartitionIndex(1)};
  const StatusOr<int64_t> end = co_await ListOffset(&admin_, partition, kLogEnd);
  if (!end.ok()) co_return;
  const int64_t offset = *end - static_cast<int64_t>(context_.env.random.Below(context_.OneIn(3) ? 3 : 40));
  if (offset <= 0) co_return;
  timeline_.trims.push_back({partition, offset, admin_.wall_ms()});
  co_await DeleteRecords(&admin_, partition, offset);
}

}  // namespace dohle::sim::backups
