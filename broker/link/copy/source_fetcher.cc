#include "broker/link/copy/source_fetcher.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "lib/base/check.h"
#include "lib/env/sleep.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/client/kafka_status.h"

namespace dohle::link {
namespace {

constexpr int32_t kSourceWaitMs = 500, kProbeWaitMs = 10;
constexpr int32_t kSourcePartitionBytes = 4 << 20;
constexpr int64_t kSourceResponseBytes = 8 << 20, kMinSourceResponseBytes = 16 << 10;
constexpr int64_t kAllSourceResponsesBytes = 32 << 20;  // Each fetcher holds two responses.
// A fetcher that has caught up pauses for this long, so that a response has the batches of many requests.
constexpr absl::Duration kSourceLinger = absl::Milliseconds(20);
constexpr int64_t kProbePauseMs = 100;
constexpr size_t kMaxProbesInARow = 32;
constexpr int kMaxFetchGroups = 64;

replica::FetchPlanOptions SourcePlanOptions() {
  replica::FetchPlanOptions options;
  options.replica_fetch_wait_max_ms = kSourceWaitMs;
  options.replica_fetch_min_bytes = 1;
  options.replica_fetch_max_bytes = kSourcePartitionBytes;
  return options;
}

replica::FetchPosition SourcePosition(const FetchedMirror& mirror, LeaderEpoch epoch) {
  return {.leader_epoch = epoch, .fetch_offset = mirror.state.fetch_offset(), .log_start_offset = kNoOffset};
}

}  // namespace

SourceFetcher::SourceFetcher(SourceFetchContext& context, env::Endpoint broker, bool has_ids)
    : context_(context),
      has_ids_(has_ids),
      client_(context.source, context.executor,
              {.connection = context.source.WithLimits({.max_response_bytes = context.max_response_bytes})},
              std::move(broker)),
      plan_(SourcePlanOptions()) {}

bool SourceFetcher::Add(FetchedMirror& mirror, TopicId id, LeaderEpoch epoch) {
  DOHLE_CHECK(!closed_ && !keys_.contains(&mirror));
  const TopicPartition& name = mirror.partition->name();
  TopicId& known = ids_.try_emplace(name.topic, mirror.partition->topic_id()).first->second;
  if (has_ids_) known = id;
  const Key key{known, name.partition};
  if (names_.try_emplace(known, name.topic).first->second != name.topic ||
      !mirrors_.emplace(key, &mirror).second)
    return false;
  keys_[&mirror] = key;
  plan_.Follow(key, SourcePosition(mirror, epoch));
  return true;
}

void SourceFetcher::Remove(FetchedMirror& mirror) {
  const auto entry = keys_.extract(&mirror);
  if (entry.empty()) return;
  mirror.state.Interrupt();
  mirrors_.erase(entry.mapped());
  plan_.Forget(entry.mapped());
  closed_ = mirrors_.empty();
  if (closed_) client_.Close();
}

env::Task<void> SourceFetcher::Run(std::shared_ptr<SourceFetcher> self, env::RunningTasks::Hold) {
  SourceFetchContext& context = self->context_;
  ++context.fetchers;
  Status status;
  while (status.ok() && !self->closed_) {
    if (const int64_t wait_ms = context.quota.free_at_ms() - context.NowMs(); wait_ms > 0) {
      co_await env::Sleep(absl::Milliseconds(std::min<int64_t>(wait_ms, 100)));
      continue;
    }
    status = co_await self->FetchAll();
    if (status.ok() && context.NowMs() >= self->next_probe_ms_) status = co_await self->Probe();
    if (status.ok() && !self->behind_) co_await env::Sleep(kSourceLinger);
    self->turn_ ^= 1;
    co_await self->writing_[self->turn_].WaitUntilIdle();
  }
  const bool splits = absl::IsInvalidArgument(status) && self->mirrors_.size() > 1;
  while (!self->mirrors_.empty()) {
    FetchedMirror& mirror = *self->mirrors_.begin()->second;
    if (splits && mirror.group < kMaxFetchGroups)
      mirror.group = mirror.group * 2 + static_cast<int>(self->mirrors_.size() % 2);
    self->Deliver(mirror, {.error = status}, nullptr);
  }
  --context.fetchers;
  for (env::RunningTasks& writing : self->writing_) co_await writing.WaitUntilIdle();
}

env::Task<StatusOr<SourceFetcher::Reply>> SourceFetcher::Send(kafka::FetchRequest request) {
  // The client would connect again, perhaps to a broker that has lost records.
  if (std::exchange(used_, true) && !client_.connected())
    co_return absl::UnavailableError("the connection was lost");
  for (auto& topic : request.topics) topic.topic = names_.at(topic.topic_id);
  for (auto& topic : request.forgotten_topics_data) topic.topic = names_.at(topic.topic_id);
  // The quota is charged afterwards, so a throttled response holds the bytes of half a second.
  const int64_t share =
      std::min(kAllSourceResponsesBytes, context_.quota.bytes_per_second() / 2) / context_.fetchers;
  request.max_bytes = static_cast<int32_t>(std::clamp(share, kMinSourceResponseBytes, kSourceResponseBytes));
  kafka::VersionRange versions = kafka::FetchRequest::kVersions;
  if (!has_ids_) versions.max = 12;
  StatusOr<Reply> reply = co_await client_.Call<kafka::FetchResponse>(std::move(request), versions);
  if (!reply.ok()) co_return reply.status();
  context_.quota.Record(reply->bytes->size(), context_.NowMs());
  // That includes the loss of the session, after which the partitions are compared again.
  DOHLE_CO_RETURN_IF_ERROR(kafka::client::StatusFromKafka(reply->message.error_code));
  co_return reply;
}

std::shared_ptr<const std::string> SourceFetcher::Keep(Reply& reply) const {
  size_t size = reply.bytes->size();
  for (const auto& topic : reply.message.responses) {
    size += sizeof(topic) + topic.partitions.size() * sizeof(kafka::FetchResponse::PartitionData);
  }
  const auto kept = std::make_shared<std::pair<ResponseBudget::Charge, std::unique_ptr<const std::string>>>(
      context_.source.budget().Take(size), std::move(reply.bytes));
  return {kept, kept->second.get()};
}

env::Task<Status> SourceFetcher::FetchAll() {
  const int64_t sent_ms = context_.NowMs();
  std::optional<kafka::FetchRequest> request = plan_.Next(BrokerEpoch(-1), sent_ms);
  DOHLE_CHECK(request.has_value());
  DOHLE_CO_ASSIGN_OR_RETURN(Reply reply, co_await Send(*std::move(request)));
  const kafka::FetchResponse& response = reply.message;
  if (plan_.OnResponse(response) != replica::SessionResult::kOk)
    co_return absl::UnavailableError("the fetch session was lost");
  const std::shared_ptr<const std::string> bytes = Keep(reply);
  behind_ = false;
  // Small steps run on this event loop.
  env::TimeSlice slice = env::TimeSlice::WithMaxWork(256 << 10);
  for (const auto& topic : response.responses) {
    const auto named = ids_.find(topic.topic.view());
    const TopicId id = named == ids_.end() ? topic.topic_id : named->second;
    for (const auto& data : topic.partitions) {
      if (slice.IsOver(data.records ? data.records->size() + 4096 : 1)) co_await slice.Pause();
      const replica::FetchAction action = plan_.HandlePartitionResponse(id, data, sent_ms);
      if (action.kind != replica::FetchAction::Kind::kNothing || action.error != kafka::ErrorCode::kNone)
        Handle({id, PartitionIndex(data.partition_index)}, data, bytes, sent_ms, /*alone=*/false);
    }
  }
  // A session omits the unchanged partitions, but a throttled response omits all of them.
  if (!response.responses.empty()) confirmed_ms_ = sent_ms;
  if (response.responses.empty() && response.throttle_time_ms == 0)
    confirmed_ms_ = context_.NowMs() - sent_ms >= kSourceWaitMs ? sent_ms + kSourceWaitMs : sent_ms;
  co_return OkStatus();
}

env::Task<Status> SourceFetcher::Probe() {
  std::vector<Key> stalled;
  const int64_t now_ms = context_.NowMs();
  for (const auto& [key, mirror] : mirrors_) {
    if (mirror->state.Stalled(now_ms)) stalled.push_back(key);
  }
  std::ranges::rotate(stalled, std::ranges::upper_bound(stalled, last_probed_));
  stalled.resize(std::min(stalled.size(), kMaxProbesInARow));
  for (const Key& key : stalled) {
    if (!mirrors_.contains(key)) continue;
    last_probed_ = key;
    const replica::FetchPosition position = *plan_.Position(key);
    kafka::FetchRequest request;
    request.max_wait_ms = kProbeWaitMs;
    request.min_bytes = 1;
    request.topics.emplace_back().topic_id = key.topic_id;
    auto& partition = request.topics.back().partitions.emplace_back();
    partition.partition = key.partition.value();
    partition.current_leader_epoch = position.leader_epoch.value();
    partition.fetch_offset = position.fetch_offset.value();
    partition.partition_max_bytes = kSourcePartitionBytes;
    const int64_t sent_ms = context_.NowMs();
    DOHLE_CO_ASSIGN_OR_RETURN(Reply reply, co_await Send(std::move(request)));
    const auto& topics = reply.message.responses;
    const replica::FetchPosition* now = plan_.Position(key);
    if (topics.size() != 1 || topics[0].partitions.size() != 1 || now == nullptr ||
        now->fetch_offset != position.fetch_offset || now->leader_epoch != position.leader_epoch)
      break;
    const auto& data = topics[0].partitions[0];
    const std::shared_ptr<const std::string> bytes = Keep(reply);
    Handle(key, data, bytes, sent_ms, reply.message.throttle_time_ms == 0 && data.preferred_read_replica < 0);
    if (bytes->size() > static_cast<size_t>(kMinSourceResponseBytes)) break;
  }
  next_probe_ms_ = context_.NowMs() + kProbePauseMs;
  co_return OkStatus();
}

void SourceFetcher::Handle(const Key& key, const kafka::FetchResponse::PartitionData& data,
                           const std::shared_ptr<const std::string>& response, int64_t sent_ms, bool alone) {
  FetchedMirror& mirror = *mirrors_.at(key);
  const int64_t now_ms = context_.NowMs();
  Confirm(mirror);
  mirror.state.OnCommitted(mirror.committed, now_ms);
  if (data.error_code != 0)
    return Deliver(mirror, {.error = kafka::client::StatusFromKafka(data.error_code)}, nullptr);
  const std::shared_ptr<const storage::LogConfig> config = mirror.partition->config();
  const int64_t complete_ms = std::min(mirror.mirror->complete_ms, mirror.max_complete_ms);
  const CompactionPolicy policy{
      config->cleanup_compact, config->delete_retention_ms,
      mirror.outdated ? INT64_MIN : now_ms - (context_.executor.clock().WallTimeMs() - complete_ms)};
  const FetchedRecords fetched{Offset(data.log_start_offset), Offset(data.high_watermark),
                               data.records ? data.records->contiguous() : std::string_view(), sent_ms,
                               alone};
  CopyStep step = mirror.state.OnResponse(fetched, policy, now_ms);
  behind_ = behind_ || (step.writes && !mirror.state.at_end());
  plan_.MoveTo(key, SourcePosition(mirror, plan_.Position(key)->leader_epoch), Offset(0));
  if (step.writes || step.problem || !step.error.ok()) Deliver(mirror, std::move(step), response);
}

void SourceFetcher::Deliver(FetchedMirror& mirror, CopyStep step,
                            std::shared_ptr<const std::string> response) {
  if (!step.writes) Remove(mirror);
  mirror.deliveries.push_back({std::move(step), std::move(response), writing_[turn_].Take()});
  mirror.wake.Notify();
}

}  // namespace dohle::link
