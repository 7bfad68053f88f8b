#include "tests/product/promises/application.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/base/parse_number.h"
#include "tests/product/promises/reader.h"
#include "tests/sim/admin.h"
#include "tests/sim/archive.h"

namespace dohle::product::promises {
namespace {

using kafka::ErrorCode;

constexpr sim::ClientKind kDefaultClient = sim::ClientKind::kDefault;
constexpr int64_t kBacklogAgeMs = 5000;
constexpr int64_t kAutoCommitIntervalMs = 5000;
constexpr int64_t kCloseTimeoutMs = 30'000;
constexpr absl::Duration kRetryBackoff = absl::Milliseconds(500);
// The producers find new partitions before the consumers, which must nevertheless skip no record.
constexpr absl::Duration kProducerMetadataAge = absl::Seconds(3);
constexpr int kRefreshesForConsumers = 3;
constexpr int kDefaultDeliveryLimit = 5;

}  // namespace

StatusOr<ApplicationOptions> ParseApplication(std::span<const std::string> words) {
  const std::map<std::string, GroupKind> groups{{"classic", GroupKind::kClassic},
                                                {"consumer", GroupKind::kConsumer},
                                                {"streams", GroupKind::kStreams},
                                                {"share", GroupKind::kShare}};
  ApplicationOptions options{.topic = words[0]};
  for (const std::string& word : words.subspan(1)) {
    if (groups.contains(word)) {
      options.group = groups.at(word);
    } else if (word == "transactional") {
      options.transactional = true;
    } else if (word == "old-protocol") {
      options.old_protocol = true;
    } else if (word == "aborted-offsets") {
      options.aborts_offsets = true;
    } else if (word == "keyed") {
      options.keyed = true;
    } else if (word == "ordered") {
      options.ordered = true;
    } else if (word == "refusing") {
      options.refuses_late_records = true;
    } else if (word == "dead-letters" || word == "dead-copies") {
      options.dead_letters = true;
      options.copies_records = word == "dead-copies";
    } else if (word == "cooperative") {
      options.cooperative = true;
    } else if (ParseNumber<int>(word).value_or(0) > 0) {
      options.members = *ParseNumber<int>(word);
    } else {
      return InvalidArgumentError("`clients` does not know the word {}.", word);
    }
  }
  // The history of a share group cannot identify tombstones.
  options.tombstones = options.group != GroupKind::kShare;
  return options;
}

Application::Application(env::Env& env, std::vector<env::Endpoint> bootstrap, History& history,
                         ApplicationOptions options, int instance)
    : history_(history),
      journal_(env.clock, history),
      options_(std::move(options)),
      name_(fmt::format("{}-app{}", options_.topic, instance)),
      random_(env.random.Below(UINT64_MAX)),
      context_{env, bootstrap, options_.writes != nullptr ? *options_.writes : history.writes, control_,
               kDefaultClient},
      metadata_(env, bootstrap, name_, kDefaultClient),
      group_{.random = random_,
             .brokers = bootstrap,
             .equal_subscriptions = true,
             .settling = true,
             .group = options_.topic,
             .kind = kDefaultClient,
             .heartbeat_interval_ms = 3000,
             .rebalance_timeout_ms = 300'000,
             .session_timeout_ms = 45'000},
      queue_{.random = random_,
             .brokers = bootstrap,
             .group = options_.topic,
             .all_topics = {options_.topic},
             .kind = kDefaultClient} {
  queue_.on_delivery = [this](const TopicPartition& partition, const std::string& value) {
    OnReceived(sim::ParseValue(value), partition);
  };
  if (!options_.dead_letters) return;
  queue_.history.delivery_limit = kDefaultDeliveryLimit;
  queue_.on_given_up = [this](const TopicPartition& partition, int64_t offset, const std::string& value) {
    GroupRecord().copies_records = options_.copies_records;
    GroupRecord().given_up.push_back({partition, offset, sim::ParseValue(value), metadata_.wall_ms()});
  };
}

void Application::Start() { env::Spawn(metadata_.executor(), WatchTopic()); }

void Application::StopConsumers() {
  consuming_ = false;
  if (worker_) worker_->Close();
}

void Application::StopGroup() {
  for (Consumer& consumer : consumers_) consumer.stopped = true;
}

void Application::StartGroup() {
  if (!consumers_.empty() && consumers_.back().stopped) StartConsumers();
}

void Application::EndGroup() {
  StopGroup();
  StopConsumers();
  options_.group = GroupKind::kNone;
}

void Application::EndProducers() {
  StopProducers();
  options_.produces = false;
}

void Application::SetLoad(int records_per_batch) {
  options_.records_per_batch = records_per_batch;
  for (KeyedProducer& producer : keyed_producers_) producer.set_burst(records_per_batch);
}

void Application::Kill() {
  StopProducers();
  StopConsumers();
  journal_.Kill();
}

bool Application::HasStarted() const {
  const auto committed = std::ranges::count_if(
      group_.history.partitions, [](const auto& entry) { return !entry.second.offsets.empty(); });
  // Retention may have emptied a partition of a restored topic.
  if (options_.replays) return partitions_ > 0 && committed == partitions_;
  return WorksSince(0) && (consumers_.empty() || committed == partitions_);
}

bool Application::WorksSince(int64_t ms) const {
  const auto current =
      std::ranges::count_if(newest_received_ms_, [ms](const auto& entry) { return entry.second >= ms; });
  const int64_t fault_ms = history_.disturbances.empty() ? 0 : history_.disturbances.back().from_ms;
  return partitions_ > 0 && (options_.group == GroupKind::kNone || current == partitions_) &&
         std::ranges::all_of(consumers_,
                             [&](const Consumer& consumer) {
                               return consumer.stopped ||
                                      (consumer.heard_ms >= fault_ms && !consumer.member.has_failed());
                             }) &&
         !journal_.WaitsSince(ms);
}

Group& Application::GroupRecord() {
  return (options_.replays ? history_.restored_groups : history_.groups)[options_.topic];
}

void Application::OnReceived(sim::RecordId id, const TopicPartition& partition) {
  GroupRecord().received_ms.emplace(id, metadata_.wall_ms());
  if (!id.tracked()) return;
  const sim::Transaction& transaction = context_.history.transactions.at(static_cast<size_t>(id.transaction));
  int64_t& newest_ms = newest_received_ms_[partition];
  newest_ms = std::max(newest_ms, transaction.records.at(static_cast<size_t>(id.index)).times.sent_ms);
}

void Application::Collect() {
  for (std::string& violation : std::exchange(group_.history.violations, {}))
    journal_.Fail(std::move(violation));
  for (std::string& violation : std::exchange(queue_.history.violations, {}))
    journal_.Fail(std::move(violation));
}

env::Task<void> Application::WatchTopic() {
  std::map<std::string, std::string> settings{{"share.isolation.level", "read_committed"}};
  if (options_.dead_letters)
    settings["errors.deadletterqueue.topic.name"] = std::string(kDeadLetterPrefix) + options_.topic;
  if (options_.copies_records) settings["errors.deadletterqueue.copy.record.enable"] = "true";
  for (bool configured = options_.group != GroupKind::kShare; !configured && !journal_.killed();) {
    configured = co_await sim::AlterGroup(&metadata_, options_.topic, settings);
    co_await env::Sleep(kRetryBackoff);
  }
  for (int refreshes = 0; consuming_ || !control_.stopping;) {
    const StatusOr<TopicShape> shape = co_await LookUpTopic(&metadata_, options_.topic);
    if (shape.ok() && !journal_.killed()) {
      const bool first = partitions_ == 0;
      const bool picks_partitions = options_.produces && !options_.ordered && !options_.replays;
      for (; partitions_ < shape->partitions; ++partitions_) {
        if (picks_partitions && !options_.transactional)
          env::Spawn(metadata_.executor(), Produce(partitions_));
      }
      history_.topic_names[ToString(shape->id)] = options_.topic;
      TopicSettings& topic = history_.topics[options_.topic];
      topic.has_old_transactions = topic.has_old_transactions || options_.old_protocol;
      topic.partitions = std::max(topic.partitions, partitions_);
      topic.seen_ms = std::min(topic.seen_ms, metadata_.wall_ms());
      if (refreshes++ % kRefreshesForConsumers == 0) {
        group_.topics = queue_.topics = {{{options_.topic, shape->id}}, {{options_.topic, partitions_}}};
      }
      if (first && picks_partitions && options_.transactional) env::Spawn(metadata_.executor(), Transact());
      if (first && options_.produces && options_.ordered) StartKeyedProducers();
      if (first) StartConsumers();
    }
    co_await env::Sleep(partitions_ == 0 ? kRetryBackoff : kProducerMetadataAge);
  }
}

void Application::StartKeyedProducers() {
  const auto start = [this](const char* suffix, ProducerKind kind) {
    keyed_producers_
        .emplace_back(context_, history_, journal_, options_.topic, name_ + suffix, kind,
                      options_.refuses_late_records)
        .Start();
  };
  start("-busy0", ProducerKind::kBusy);
  start("-busy1", ProducerKind::kBusy);
  start("-idle", ProducerKind::kIdle);
  start("-frozen", ProducerKind::kFrozen);
  if (options_.transactional) start("-transactional", ProducerKind::kTransactional);
  SetLoad(options_.records_per_batch);
}

void Application::StartConsumers() {
  if (options_.group == GroupKind::kNone) return;
  if (options_.group == GroupKind::kShare) {
    worker_.emplace(context_.env, queue_, name_ + "-worker");
    return env::Spawn(metadata_.executor(), CountMember(worker_->Run()));
  }
  for (int i = 0; i < options_.members; ++i) {
    const std::string name = fmt::format("{}-member{}", name_, consumers_.size());
    consumers_.push_back({{context_.env, group_, name, {.subscription = {.topics = {options_.topic}}}},
                          {context_.env, context_.brokers, name, kDefaultClient}});
    Consumer& consumer = consumers_.back();
    if (options_.group == GroupKind::kClassic) {
      consumer.membership = sim::groups::MakeClassicMembership(consumer.member, options_.cooperative);
    } else if (options_.group == GroupKind::kConsumer) {
      consumer.membership = sim::groups::MakeConsumerMembership(consumer.member);
    } else {
      consumer.membership = sim::groups::MakeStreamsMembership(consumer.member);
    }
    env::Spawn(metadata_.executor(), KeepMembership(&consumer));
    env::Spawn(metadata_.executor(), CountMember(Consume(&consumer)));
  }
}

env::Task<void> Application::CountMember(env::Task<void> member) {
  ++running_members_;
  co_await std::move(member);
  --running_members_;
}

std::vector<sim::WrittenRecord> Application::DrawRecords(int32_t partition) {
  std::vector<sim::WrittenRecord> records(static_cast<size_t>(options_.records_per_batch),
                                          sim::WrittenRecord{{options_.topic, PartitionIndex(partition)}});
  if (!options_.keyed) return records;
  for (sim::WrittenRecord& record : records) {
    // A key is only used for a while, so that no later record hides a lost value or a lost tombstone.
    record.key =
        fmt::format("{}-{}", name_, (metadata_.wall_ms() + random_.Between(0, 9999)) / 2500 % 100'000);
    record.tombstone = options_.tombstones && random_.Chance(0.3);
  }
  return records;
}

env::Task<void> Application::Produce(int32_t index) {
  sim::Client client(context_.env, context_.brokers, name_, kDefaultClient);
  const TopicPartition partition{options_.topic, PartitionIndex(index)};
  IdempotentWriter writer{context_, client, journal_, {kRetryBackoff, kRetryBackoff}};
  kafka::BatchOptions producer;
  while (!control_.stopping) {
    Wait* wait = journal_.BeginWait("the producer of " + ToString(partition));
    co_await writer.AwaitProducerId(&producer);
    const ErrorCode error = co_await writer.Write(&producer, DrawRecords(index));
    if (error != ErrorCode::kNone) {
      journal_.Fail(fmt::format("writing to {} failed with {}", ToString(partition), kafka::Name(error)),
                    error);
      producer.producer_id = kNoProducerId;
    }
    journal_.EndWait(wait);
    co_await env::Sleep(absl::Milliseconds(random_.Between(200, 1800)));
  }
}

env::Task<void> Application::Transact() {
  const sim::TransactionalOptions options{.transactional_id = name_,
                                          .version2 = !options_.old_protocol,
                                          .reuse_epoch = true,
                                          .duplicates = false};
  sim::TransactionalProducer& producer = transactions_.emplace(context_, options);
  Wait* wait = nullptr;
  while (!control_.stopping) {
    if (wait == nullptr) wait = journal_.BeginWait("the transactions of " + name_);
    const bool begun = co_await producer.Begin();
    bool succeeded = begun;
    const auto first = static_cast<int32_t>(random_.Below(static_cast<uint64_t>(partitions_)));
    for (int32_t i = 0; succeeded && !journal_.killed() && i < std::min(partitions_, 2); ++i)
      succeeded = co_await producer.SendRecords(DrawRecords((first + i) % partitions_));
    const ErrorCode error = producer.last_error();
    // The transaction stays open for a while, so that faults and restore points find open transactions.
    co_await env::Sleep(absl::Milliseconds(random_.Between(0, 600)));
    if (succeeded && !journal_.killed() && random_.Chance(0.8)) {
      succeeded = co_await producer.Commit();
    } else if (begun) {
      const sim::GroupPosition position{
          {options_.topic, PartitionIndex(0)}, 1, -1, AbortedOffsetsGroup(options_.topic)};
      if (succeeded && options_.aborts_offsets) (void)co_await producer.SendOffset("", position);
      const bool aborted = co_await producer.Abort();
      succeeded = succeeded && aborted;
    }
    if (succeeded) {
      journal_.EndWait(std::exchange(wait, nullptr));
    } else {
      const ErrorCode cause = error != ErrorCode::kNone ? error : producer.last_error();
      journal_.Fail(fmt::format("a transaction of {} failed with {}", name_, kafka::Name(cause)), cause);
    }
    co_await env::Sleep(absl::Milliseconds(random_.Between(100, 1000)));
  }
  journal_.EndWait(wait);
}

env::Task<void> Application::KeepMembership(Consumer* consumer) {
  consumer->stepping = true;
  while (consuming_ && !consumer->stopped && !consumer->member.has_failed()) {
    const int64_t began_ms = metadata_.wall_ms();
    const sim::groups::Member::Attempt attempt = consumer->member.BeginAttempt();
    co_await consumer->membership->Step();
    // A step takes time only if it sends a request.
    if (consumer->member.now() > attempt.sent_at &&
        consumer->member.BeginAttempt().lookups == attempt.lookups) {
      Collect();
      consumer->heard_ms = began_ms;
    }
    co_await env::Sleep(absl::Milliseconds(250));
  }
  consumer->stepping = false;
}

env::Task<void> Application::Consume(Consumer* consumer) {
  sim::groups::Member& member = consumer->member;
  Wait* wait = nullptr;
  for (int64_t commit_due_ms = 0; consuming_ && !consumer->stopped;) {
    if (member.revoking() || metadata_.wall_ms() >= commit_due_ms) {
      if (wait == nullptr) wait = journal_.BeginWait("the commits of " + member.name());
      const bool committed = co_await Commit(&member);
      if (committed) {
        journal_.EndWait(std::exchange(wait, nullptr));
        commit_due_ms = metadata_.wall_ms() + kAutoCommitIntervalMs;
      }
      if (member.revoking()) member.Revoke();
    }
    // A real consumer refreshes its metadata when a connection closes. Without that, it would continue to read from a
    // restarted leader that is now a follower, which Apache Kafka also allows if a fetch names no leader epoch.
    if (consumer->fetcher.DropClosedConnections()) consumer->fetcher.ForgetAll();
    const auto owned = member.owned();
    for (const auto& [partition, position] : owned) co_await Poll(consumer, partition, position);
    // The pause only saves processor time. A fetch ends with its segment, so a backlog needs many of them.
    if (!std::exchange(consumer->behind, false)) co_await env::Sleep(absl::Seconds(1));
  }
  journal_.EndWait(wait);
  // Like the Java consumer, a member that closes waits for its coordinator, which it needs in order to leave.
  for (const int64_t until_ms = metadata_.wall_ms() + kCloseTimeoutMs; !journal_.killed();) {
    const auto lookups = member.BeginAttempt().lookups;
    (void)co_await Commit(&member);
    if (member.BeginAttempt().lookups == lookups || metadata_.wall_ms() >= until_ms) break;
    co_await env::Sleep(kRetryBackoff);
  }
  // A request to join that is still in progress would add the member again.
  while (consumer->stopped && consumer->stepping) co_await env::Sleep(absl::Milliseconds(100));
  member.LoseAll();
  co_await consumer->membership->Leave();
}

env::Task<bool> Application::Commit(sim::groups::Member* member) {
  for (const auto& [partition, position] : member->owned()) {
    if (position.offset)
      GroupRecord().commits[partition.partition.value()].push_back({metadata_.wall_ms(), *position.offset});
  }
  return member->CommitPositions();
}

env::Task<void> Application::Poll(Consumer* consumer, TopicPartition partition,
                                  sim::groups::Member::Position position) {
  if (!position.offset) {
    const StatusOr<int64_t> committed =
        co_await consumer->member.FetchOffset(partition, &position.leader_epoch);
    if (!committed.ok()) co_return;
    position.offset = *committed;
  }
  std::vector<ServedRecord> records;
  Status status = absl::OutOfRangeError("the group has no offset");
  if (*position.offset >= 0) {
    const int64_t before = *position.offset;
    // A real consumer waits for all its partitions at once, so they share the time of one long poll.
    const int32_t wait_ms =
        kFetchMaxWaitMs / std::max(1, static_cast<int32_t>(consumer->member.owned().size()));
    status = co_await ConsumeRecords(&consumer->fetcher, partition, wait_ms, &*position.offset,
                                     &position.leader_epoch, &records);
    if (*position.offset < before)
      journal_.Fail(fmt::format("{} found {} truncated from {} to {}", consumer->member.name(),
                                ToString(partition), before, *position.offset));
  }
  if (absl::IsDataLoss(status)) journal_.Fail(std::string(Message(status)), ErrorCode::kCorruptMessage);
  if (absl::IsOutOfRange(status)) {
    const int64_t reset = options_.replays ? sim::kLogStart : sim::kLogEnd;
    const StatusOr<int64_t> end = co_await sim::ListOffset(&consumer->fetcher, partition, reset);
    if (!end.ok()) co_return;
    if (newest_received_ms_.contains(partition) && !options_.replays)
      journal_.Fail(fmt::format("{} was reset from {} to {} in {}", consumer->member.name(), *position.offset,
                                *end, ToString(partition)));
    if (*position.offset >= 0)
      GroupRecord().resets.push_back({partition, metadata_.wall_ms(), *position.offset, *end});
    position.offset = *end;
    position.leader_epoch = -1;
  }
  if (!consumer->member.Seek(partition, position.acquisition, *position.offset, position.leader_epoch))
    co_return;
  for (const ServedRecord& record : records) OnReceived(record.id, partition);
  if (const auto newest = newest_received_ms_.find(partition);
      !records.empty() && newest != newest_received_ms_.end())
    consumer->behind |= metadata_.wall_ms() - newest->second > kBacklogAgeMs;
}

}  // namespace dohle::product::promises
