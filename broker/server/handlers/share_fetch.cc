#include "broker/server/handlers/share_fetch.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/handlers/metadata_lookup.h"
#include "broker/server/handlers/share_group_apis.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/messages/share_acknowledge_request.h"
#include "lib/kafka/messages/share_acknowledge_response.h"
#include "lib/kafka/messages/share_fetch_request.h"
#include "lib/kafka/messages/share_fetch_response.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;
using kafka::ShareAcknowledgeRequest;
using kafka::ShareAcknowledgeResponse;
using kafka::ShareFetchRequest;
using kafka::ShareFetchResponse;
using SharePartitionId = ShareSession::PartitionId;

constexpr int8_t kRecordLimitMode = 1;  // KIP-1206

// The state of one partition while a request is served.
struct ShareItem {
  SharePartitionId id;
  std::shared_ptr<ShareSubscription> subscription;

  bool acknowledges = false;
  std::vector<share::AcknowledgementBatch> batches;
  PendingAcknowledgement acknowledgement;

  bool fetches = false;
  bool must_report = false;
  ErrorCode refusal = ErrorCode::kNone;  // It explains why the partition cannot be fetched.
  uint64_t changes = 0;                  // The value of WaitingFetches::changes() before the last read.
  ShareDelivery delivery;

  bool is_readable() const { return fetches && refusal == ErrorCode::kNone; }
  ErrorCode fetch_error() const { return refusal != ErrorCode::kNone ? refusal : delivery.error; }
};

template <typename Request>
size_t CountShareEntries(const Request& request) {
  size_t entries = 0;
  for (const auto& topic : request.topics) entries += std::max<size_t>(1, topic.partitions.size());
  if constexpr (requires { request.forgotten_topics_data; }) {
    for (const auto& topic : request.forgotten_topics_data)
      entries += std::max<size_t>(1, topic.partitions.size());
  }
  return entries;
}

// Returns the response for a request that fails as a whole before it reaches its session.
template <typename Response, typename Request>
std::optional<Response> RefuseShareRequest(RequestContext& context, const Request& request,
                                           const metadata::MetadataImage& image) {
  ErrorCode error = ErrorCode::kInvalidRequest;
  if (!AdmitEntries(context, CountShareEntries(request))) return Response();
  if (!AreShareGroupsEnabled(image)) {
    error = ErrorCode::kUnsupportedVersion;
  } else if (request.group_id) {
    error = Authorize(context, AclOperation::kRead, AclResource::Group(*request.group_id));
    if (error == ErrorCode::kNone && !IsShareMemberId(request.member_id.value_or("")))
      error = ErrorCode::kInvalidRequest;
  }
  if (error == ErrorCode::kNone) return std::nullopt;
  return Response{.error_code = Code(error)};
}

bool HasAcknowledgements(const ShareFetchRequest& request) {
  return std::ranges::any_of(request.topics, [](const auto& topic) {
    return std::ranges::any_of(topic.partitions,
                               [](const auto& one) { return !one.acknowledgement_batches.empty(); });
  });
}

// Waits until `waiter` is woken, the connection closes or `timeout` has passed.
env::Task<void> WaitInLongPoll(RequestContext& context, const env::Clock& clock, replica::FetchWaiter& waiter,
                               absl::Duration timeout) {
  const env::MonotonicTime began = clock.Now();
  context.end_long_poll = [&waiter] { waiter.Wake(); };
  if (!context.connection.closed) co_await waiter.WaitFor(timeout);
  context.end_long_poll = nullptr;
  context.remote_us += absl::ToInt64Microseconds(clock.Now() - began);
}

// The steps of one ShareFetch or ShareAcknowledge request that has a session.
class ShareExchange {
 public:
  ShareExchange(RequestContext& context, const ShareFetchComponents& components, ShareSessions::Use use,
                const metadata::MetadataImage& image)
      : context_(context),
        components_(components),
        use_(std::move(use)),
        settings_(ShareSettingsOf(
            components.config.Current()->config.group_protocols,
            image.configs.Find(metadata::ConfigResourceType::kGroup, session().group_id()))) {}

  // Applies the acknowledgements, but does not wait for their writes.
  template <typename Request>
  env::Task<void> Acknowledge(const Request& request);
  // Updates the partitions of the session. Returns false if the memory for sessions is exhausted.
  env::Task<bool> UpdateSession(const ShareFetchRequest& request);
  // Acquires records from the partitions of the session, and waits for them if there are none.
  env::Task<void> Fetch(const ShareFetchRequest& request);
  template <typename Response>
  env::Task<Response> Respond();

 private:
  ShareSession& session() const { return *use_.session; }
  // Finds the replica of a partition that the client may read, and otherwise returns the error.
  ErrorCode FindReplica(const SharePartitionId& id, std::shared_ptr<replica::Partition>* replica) const;
  share::AcknowledgeResult CheckAcknowledgement(const ShareItem& item, bool allows_renewal) const;
  // Adds the item for a fetched partition. It runs in the lane of the session.
  void Subscribe(const SharePartitionId& id, ShareSession::Entry& entry);
  // Reads each partition once. Returns true if the request is ready for its response.
  env::Task<bool> ReadPartitions(const ShareFetchRequest& request, bool is_last, RemoteReads& remote);
  env::Task<void> WaitForRecords(const RemoteReads& remote, bool may_decline, absl::Duration timeout);
  env::Task<void> ChargeQuotaAndCount();
  void CheckPermissionsAgain();

  RequestContext& context_;
  const ShareFetchComponents& components_;
  const ShareSessions::Use use_;
  const ShareSettings settings_;
  std::map<SharePartitionId, ShareItem> items_;
  std::vector<ShareItem*> fetched_;  // The items that have a leader, in the order in which they are read.
};

ErrorCode ShareExchange::FindReplica(const SharePartitionId& id,
                                     std::shared_ptr<replica::Partition>* replica) const {
  const LocalPartitions& partitions = components_.partitions;
  *replica = partitions.Find(id.first, PartitionIndex(id.second));
  const ErrorCode refusal =
      partitions.AuthorizeTopicId(context_, AclOperation::kRead, id.first, replica->get());
  if (refusal != ErrorCode::kNone || *replica != nullptr) return refusal;
  return partitions.MissingError(id.first, PartitionIndex(id.second));
}

share::AcknowledgeResult ShareExchange::CheckAcknowledgement(const ShareItem& item,
                                                             bool allows_renewal) const {
  if (!share::AreWellFormed(item.batches, allows_renewal)) return {ErrorCode::kInvalidRequest};
  std::shared_ptr<replica::Partition> replica;
  const ErrorCode error = FindReplica(item.id, &replica);
  if (error != ErrorCode::kNone || item.subscription != nullptr) return {error};
  return {ErrorCode::kUnknownTopicOrPartition, "This server does not host this topic-partition."};
}

template <typename Request>
env::Task<void> ShareExchange::Acknowledge(const Request& request) {
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  env::LaneGuard in_lane = co_await session().lane.Enter();
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      if (slice.IsOver()) co_await slice.Pause();
      if (partition.acknowledgement_batches.empty()) continue;
      const SharePartitionId id(topic.topic_id, partition.partition_index);
      ShareItem& item = items_.try_emplace(id, id).first->second;
      item.acknowledges = true;
      for (const auto& batch : partition.acknowledgement_batches)
        item.batches.push_back(
            {Offset(batch.first_offset), Offset(batch.last_offset), batch.acknowledge_types});
      if (const auto entry = session().entries().find(id); entry != session().entries().end())
        item.subscription = entry->second.subscription;
    }
  }
  in_lane.Leave();
  for (auto& [id, item] : items_) {
    if (slice.IsOver()) co_await slice.Pause();
    item.acknowledgement.result = CheckAcknowledgement(item, request.is_renew_ack);
    if (item.acknowledgement.result.error != ErrorCode::kNone) continue;
    item.acknowledgement =
        co_await item.subscription->leader->Acknowledge(session().member(), item.batches, settings_);
  }
}

env::Task<bool> ShareExchange::UpdateSession(const ShareFetchRequest& request) {
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  const env::LaneGuard in_lane = co_await session().lane.Enter();
  if (request.share_session_epoch == kOpenShareSession) session().ForgetAll();
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      if (slice.IsOver()) co_await slice.Pause();
      if (!session().Fetch({topic.topic_id, partition.partition_index})) co_return false;
    }
  }
  for (const auto& topic : request.forgotten_topics_data) {
    for (const int32_t index : topic.partitions) {
      if (slice.IsOver()) co_await slice.Pause();
      session().Forget({topic.topic_id, index});
    }
  }
  if (request.is_renew_ack || !context_.ChargeMemory(session().entries().size() * sizeof(ShareItem)))
    co_return true;
  for (auto& [id, entry] : session().entries()) {
    if (slice.IsOver()) co_await slice.Pause();
    if (entry.fetched) Subscribe(id, entry);
  }
  co_return true;
}

void ShareExchange::Subscribe(const SharePartitionId& id, ShareSession::Entry& entry) {
  ShareItem& item = items_.try_emplace(id, id).first->second;
  item.fetches = true;
  item.must_report = !std::exchange(entry.reported, true);
  std::shared_ptr<replica::Partition> replica;
  item.refusal = FindReplica(id, &replica);
  if (entry.subscription != nullptr) {
    ShareLeader& leader = *entry.subscription->leader;
    if (leader.partition() != replica) leader.Retire(ErrorCode::kNone);
    if (leader.retired()) entry.subscription = nullptr;
  }
  if (item.refusal != ErrorCode::kNone) return;
  if (entry.subscription == nullptr)
    entry.subscription = components_.leaders.Subscribe(session().group_id(), session().member(), replica,
                                                       settings_, session().client());
  item.subscription = entry.subscription;
  if (item.subscription != nullptr) fetched_.push_back(&item);
}

env::Task<bool> ShareExchange::ReadPartitions(const ShareFetchRequest& request, bool is_last,
                                              RemoteReads& remote) {
  int64_t bytes_left =
      std::min(request.max_bytes, components_.config.startup_config().config.fetch_max_bytes);
  if (context_.quota != nullptr) bytes_left = std::min(bytes_left, context_.quota->MaxFetchBytes());
  ShareRead read{{session().member(), request.max_records, std::max(request.batch_size, 1),
                  request.share_acquire_mode == kRecordLimitMode}};
  read.min_one_batch = true;
  if (!is_last)
    read.min_bytes =
        static_cast<uint64_t>(std::max<int64_t>(0, std::min<int64_t>(request.min_bytes, bytes_left)));
  bool ready = false;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (ShareItem* item : fetched_) {
    if (slice.IsOver()) co_await slice.Pause();
    // A partition that is not read may have woken this request, and must then wake another one.
    item->delivery = {.has_more = true};
    if (!item->is_readable() || read.options.max_records <= 0 || (bytes_left <= 0 && !read.min_one_batch))
      continue;
    ShareLeader& leader = *item->subscription->leader;
    item->changes = leader.waiting().changes();
    read.ticket = item->subscription->ticket;
    read.max_bytes = static_cast<uint64_t>(std::max<int64_t>(0, bytes_left));
    item->delivery = co_await leader.Acquire(read, settings_, remote);
    read.min_bytes -= item->delivery.withheld_bytes;
    // The client should look for the new leader at once. Other errors wait, so that they cause no busy loop.
    ready = ready || leader.retired() || item->delivery.error == ErrorCode::kNotLeaderOrFollower;
    if (item->delivery.ranges.empty()) continue;
    ready = true;
    read.min_one_batch = false;
    read.min_bytes = 0;
    bytes_left -= static_cast<int64_t>(item->delivery.records.length);
    for (const share::AcquiredRange& range : item->delivery.ranges) read.options.max_records -= range.size();
  }
  co_return ready;
}

env::Task<void> ShareExchange::WaitForRecords(const RemoteReads& remote, bool may_decline,
                                              absl::Duration timeout) {
  const auto waiter =
      remote.waiter() != nullptr ? remote.waiter() : std::make_shared<replica::FetchWaiter>(1);
  for (const ShareItem* item : fetched_) {
    if (!item->is_readable()) continue;
    if (item->delivery.has_more ||
        !item->subscription->leader->waiting().Add(waiter->signal(), item->changes, may_decline)) {
      waiter->Wake();
      // The pause keeps a long run of aborted records from occupying the event loop.
      co_await env::Sleep(absl::ZeroDuration());
      co_return;
    }
  }
  co_await WaitInLongPoll(context_, components_.clock, *waiter, timeout);
  waiter->Wake();  // The request must leave the queues even if it has not waited.
}

void ShareExchange::CheckPermissionsAgain() {
  const bool may_use_group =
      IsAllowed(context_, AclOperation::kRead, AclResource::Group(session().group_id()));
  for (ShareItem* item : fetched_) {
    const std::string& topic = item->subscription->leader->partition()->name().topic;
    if (!may_use_group || !IsAllowed(context_, AclOperation::kRead, AclResource::Topic(topic)))
      item->refusal = ErrorCode::kTopicAuthorizationFailed;
  }
}

env::Task<void> ShareExchange::Fetch(const ShareFetchRequest& request) {
  const bool has_refusal = std::ranges::any_of(items_, [this](const auto& entry) {
    const ErrorCode refusal = entry.second.refusal;
    return fetched_.empty() ? refusal != ErrorCode::kNone : refusal == ErrorCode::kNotLeaderOrFollower;
  });
  const bool waits = !has_refusal && request.max_records > 0;
  const env::MonotonicTime deadline =
      context_.received_at + absl::Milliseconds(waits ? request.max_wait_ms : 0);
  // The partitions take turns at being first, so that a busy one cannot starve the others.
  if (!fetched_.empty())
    std::ranges::rotate(fetched_, fetched_.begin() + request.share_session_epoch % std::ssize(fetched_));
  uint64_t acl_generation = AclGeneration(context_);
  while (!context_.connection.closed && session().generation == use_.generation) {
    const uint64_t checked_generation = std::exchange(acl_generation, AclGeneration(context_));
    if (checked_generation != acl_generation) CheckPermissionsAgain();
    const absl::Duration remaining = deadline - components_.clock.Now();
    const bool is_last = remaining <= absl::ZeroDuration();
    RemoteReads remote(nullptr, context_.connection.client_host);
    const bool ready = co_await ReadPartitions(request, is_last, remote);
    if (ready || is_last) break;
    co_await WaitForRecords(remote, /*may_decline=*/request.min_bytes > 1, remaining);
    for (ShareItem* item : fetched_) item->delivery.has_more = true;
  }
  for (const ShareItem* item : fetched_) {
    if (item->delivery.has_more) item->subscription->leader->waiting().WakeOne();
  }
  co_await ChargeQuotaAndCount();
}

env::Task<void> ShareExchange::ChargeQuotaAndCount() {
  size_t bytes = 0;
  for (const ShareItem* item : fetched_) bytes += item->delivery.records.length;
  const bool throttled = context_.quota != nullptr && ThrottleFetch(context_, bytes);
  for (ShareItem* item : fetched_) {
    if (item->delivery.ranges.empty()) continue;
    ShareLeader& leader = *item->subscription->leader;
    if (throttled) {
      co_await leader.UndoAcquire(session().member(), item->delivery.ranges);
      item->delivery = {};
      continue;
    }
    leader.CountSent(item->delivery.ranges);
    const uint64_t length = item->delivery.records.length;
    components_.topic_metrics.Of(*leader.partition()).BytesOut(length);
    TopicMetricsTable::TrafficOf(*leader.partition())->bytes_out.fetch_add(length, std::memory_order_relaxed);
  }
}

void FillShareResult(ShareItem& item, ShareAcknowledgeResponse::PartitionData& data) {
  const share::AcknowledgeResult& result = item.acknowledgement.result;
  data.error_code = Code(result.error);
  if (!result.message.empty()) data.error_message = result.message;
}

void FillShareResult(ShareItem& item, ShareFetchResponse::PartitionData& data) {
  const share::AcknowledgeResult& result = item.acknowledgement.result;
  data.acknowledge_error_code = Code(result.error);
  if (!result.message.empty()) data.acknowledge_error_message = result.message;
  data.error_code = Code(item.fetch_error());
  data.records.Append(std::move(item.delivery.records));
  for (const share::AcquiredRange& range : item.delivery.ranges)
    data.acquired_records.push_back({range.first.value(), range.last.value(), range.delivery_count});
}

template <typename Response>
env::Task<Response> ShareExchange::Respond() {
  Response response{.acquisition_lock_timeout_ms = settings_.delivery.lock_duration_ms};
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (auto& [id, item] : items_) {
    if (slice.IsOver()) co_await slice.Pause();
    if (item.acknowledgement.written != nullptr) {
      const std::optional<ErrorCode> written = co_await item.acknowledgement.written->WaitForever();
      item.acknowledgement.result.error = *written;
    }
    if (!item.acknowledges && !item.must_report && item.fetch_error() == ErrorCode::kNone &&
        item.delivery.ranges.empty())
      continue;
    if (response.responses.empty() || response.responses.back().topic_id != id.first)
      response.responses.emplace_back().topic_id = id.first;
    auto& data = response.responses.back().partitions.emplace_back();
    data.partition_index = id.second;
    FillShareResult(item, data);
    if (data.error_code != Code(ErrorCode::kNotLeaderOrFollower)) continue;
    // The response names the current leader (KIP-951).
    data.current_leader = {kNoNode.value(), kNoLeaderEpoch.value()};
    const metadata::ImagePtr image = components_.metadata.Current();
    const metadata::TopicImage* topic = image->topics.Find(id.first);
    const auto* partition = topic == nullptr ? nullptr : topic->Partition(PartitionIndex(id.second));
    if (partition == nullptr) continue;
    data.current_leader = {partition->leader.value(), partition->leader_epoch.value()};
    AddNodeEndpoint(*image, context_.connection.listener_name, partition->leader, &response.node_endpoints);
  }
  co_return response;
}

env::Task<ShareFetchResponse> HandleShareFetch(RequestContext& context, const ShareFetchRequest& request,
                                               ShareFetchComponents components) {
  metadata::ImagePtr image = components.metadata.Current();
  if (auto refused = RefuseShareRequest<ShareFetchResponse>(context, request, *image))
    co_return *std::move(refused);
  const int32_t epoch = request.share_session_epoch;
  const bool has_acknowledgements = HasAcknowledgements(request);
  const bool has_limits = request.max_wait_ms != 0 || request.min_bytes != 0 || request.max_bytes != 0 ||
                          request.max_records != 0;
  if ((request.is_renew_ack && has_limits) || (epoch == kOpenShareSession && has_acknowledgements))
    co_return ShareFetchResponse{.error_code = Code(ErrorCode::kInvalidRequest)};
  ShareSessions& sessions = components.sessions;
  ShareSessions::Use use = epoch == kOpenShareSession
                               ? sessions.Open(*request.group_id, *request.member_id, context.connection)
                               : sessions.Continue(*request.group_id, *request.member_id, epoch);
  ErrorCode error = use.error;
  if (error == ErrorCode::kNone) {
    ShareExchange exchange(context, components, std::move(use), *image);
    image = nullptr;  // A long poll must not keep old metadata in memory.
    if (has_acknowledgements) co_await exchange.Acknowledge(request);
    bool has_room = true;
    if (epoch != kCloseShareSession) has_room = co_await exchange.UpdateSession(request);
    if (has_room) {
      context.AllowNext();
      if (epoch != kCloseShareSession && !request.is_renew_ack) co_await exchange.Fetch(request);
      co_return co_await exchange.Respond<ShareFetchResponse>();
    }
    sessions.Continue(*request.group_id, *request.member_id, kCloseShareSession);
    error = ErrorCode::kShareSessionLimitReached;
  }
  if (error == ErrorCode::kShareSessionLimitReached) {
    // Clients repeat the request at once.
    image = nullptr;
    context.AllowNext();
    replica::FetchWaiter never(1);
    co_await WaitInLongPoll(context, components.clock, never, absl::Milliseconds(request.max_wait_ms));
  }
  co_return ShareFetchResponse{.error_code = Code(error)};
}

env::Task<ShareAcknowledgeResponse> HandleShareAcknowledge(RequestContext& context,
                                                           const ShareAcknowledgeRequest& request,
                                                           ShareFetchComponents components) {
  const metadata::ImagePtr image = components.metadata.Current();
  if (auto refused = RefuseShareRequest<ShareAcknowledgeResponse>(context, request, *image))
    co_return *std::move(refused);
  ShareSessions::Use use =
      components.sessions.Continue(*request.group_id, *request.member_id, request.share_session_epoch);
  if (use.error != ErrorCode::kNone) co_return ShareAcknowledgeResponse{.error_code = Code(use.error)};
  ShareExchange exchange(context, components, std::move(use), *image);
  co_await exchange.Acknowledge(request);
  context.AllowNext();
  co_return co_await exchange.Respond<ShareAcknowledgeResponse>();
}

}  // namespace

void AddShareFetchApis(ApiTable& table, ShareFetchComponents components) {
  table.Add(Route::kLocal, {1, 2}, CheckedByHandler(), &HandleShareFetch, components);
  table.Add(Route::kLocal, {1, 2}, CheckedByHandler(), &HandleShareAcknowledge, components);
}

}  // namespace dohle::server
