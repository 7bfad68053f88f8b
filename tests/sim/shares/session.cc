#include "tests/sim/shares/session.h"

#include <algorithm>
#include <array>
#include <utility>

#include "lib/base/log.h"
#include "lib/kafka/messages/share_acknowledge_request.h"
#include "lib/kafka/messages/share_acknowledge_response.h"
#include "lib/kafka/record.h"

namespace dohle::sim::shares {
namespace {

using kafka::ErrorCode;

// The consumers release each record whose offset is a multiple of this, so that it reaches the delivery limit.
constexpr int64_t kPoisonInterval = 47;
constexpr int64_t kRejectionInterval = 7;
// This covers the rounding of the broker's timers.
constexpr absl::Duration kLockMargin = absl::Milliseconds(10);

// Apache Kafka's consumer throws an exception for any other error of a fetched partition.
constexpr std::array kRetriedFetchErrors{
    ErrorCode::kNotLeaderOrFollower,     ErrorCode::kReplicaNotAvailable, ErrorCode::kKafkaStorageError,
    ErrorCode::kFencedLeaderEpoch,       ErrorCode::kOffsetNotAvailable,  ErrorCode::kUnknownTopicId,
    ErrorCode::kUnknownTopicOrPartition, ErrorCode::kUnknownLeaderEpoch,  ErrorCode::kUnknownServerError};

bool IsSessionError(ErrorCode error) {
  return error == ErrorCode::kShareSessionNotFound || error == ErrorCode::kInvalidShareSessionEpoch ||
         error == ErrorCode::kShareSessionLimitReached;
}

int32_t OneOf(Xoshiro& random, std::initializer_list<int32_t> values) {
  return values.begin()[random.Below(values.size())];
}

// Returns the entry of a partition in the topics of a request, and adds it if it is missing.
template <typename Topic>
auto& EntryOf(std::vector<Topic>& topics, const Uuid& id, PartitionIndex index) {
  auto topic = std::ranges::find(topics, id, &Topic::topic_id);
  if (topic == topics.end()) topic = topics.insert(topic, Topic{.topic_id = id});
  for (auto& partition : topic->partitions) {
    if (partition.partition_index == index.value()) return partition;
  }
  topic->partitions.emplace_back().partition_index = index.value();
  return topic->partitions.back();
}

// Returns the values of the records by their offsets, without the transaction markers.
StatusOr<std::map<int64_t, std::string>> DecodeValues(std::string_view bytes) {
  std::map<int64_t, std::string> values;
  kafka::BatchCursor cursor(bytes);
  while (const auto batch = cursor.Next()) {
    DOHLE_RETURN_IF_ERROR(kafka::CheckCrc(*batch));
    if (batch->is_control()) continue;
    DOHLE_ASSIGN_OR_RETURN(kafka::RecordReader reader, kafka::RecordReader::Open(*batch, 1 << 20));
    for (kafka::Record record; reader.Next(&record);)
      values[record.offset.value()] = record.value.value_or("");
    DOHLE_RETURN_IF_ERROR(reader.status());
  }
  DOHLE_RETURN_IF_ERROR(cursor.status());
  return values;
}

}  // namespace

Session::Session(env::Env& env, ShareWorkload& workload, MemberState& member, int32_t broker,
                 env::Endpoint endpoint)
    : workload_(workload),
      member_(member),
      broker_(broker),
      client_(env, {std::move(endpoint)}, member.id, workload.kind) {}

void Session::Disconnect() {
  if (connection_) connection_->Close();
}

void Session::ForgetSession() {
  epoch_ = 0;
  partitions_.clear();
  // Some consumers acknowledge the records in the next session, when another consumer may hold them.
  if (!workload_.Misbehave(0.3)) held_.clear();
}

std::map<TopicPartition, int32_t> Session::WantedPartitions() const {
  std::map<TopicPartition, int32_t> wanted;
  for (const auto& [partition, leader] : member_.leaders) {
    if (leader.broker == broker_ && member_.assigned.contains(partition)) wanted[partition] = leader.epoch;
  }
  return wanted;
}

AcknowledgeType Session::Judge(int64_t offset, bool may_renew) {
  if (may_renew && workload_.Misbehave(0.5)) return AcknowledgeType::kRenew;
  if (offset % kPoisonInterval == kPoisonInterval - 1 || workload_.Misbehave(0.1))
    return AcknowledgeType::kRelease;
  if (workload_.on_given_up && offset % kRejectionInterval == 0) return AcknowledgeType::kReject;
  return workload_.Misbehave(0.05) ? AcknowledgeType::kReject : AcknowledgeType::kAccept;
}

Session::Exchange Session::PlanExchange(bool last) {
  Exchange exchange{.last = last, .sent_at = client_.now()};
  if (epoch_ == 0) return exchange;
  const bool may_renew = member_.version >= 2 && !last && workload_.Misbehave(0.15);
  const double postpone_chance = workload_.random.Chance(0.2) ? 0.6 : 0;
  for (auto& [partition, offsets] : held_) {
    for (const auto& [offset, delivery] : std::exchange(offsets, {})) {
      if (workload_.Misbehave(postpone_chance)) {
        offsets[offset] = delivery;
        continue;
      }
      const AcknowledgeType type = delivery != nullptr ? Judge(offset, may_renew) : AcknowledgeType::kGap;
      exchange.acknowledgements[partition][offset] = {type, delivery};
      if (type == AcknowledgeType::kRenew) {
        offsets[offset] = delivery;
        exchange.renews = true;
      } else if (delivery != nullptr) {
        delivery->locked_until = std::min(delivery->locked_until, exchange.sent_at);
      }
    }
  }
  std::erase_if(held_, [](const auto& entry) { return entry.second.empty(); });
  exchange.fetches = !last && !exchange.renews && !workload_.suspended &&
                     (exchange.acknowledgements.empty() || workload_.random.Chance(0.6));
  return exchange;
}

template <typename Request>
Request Session::RequestOf(const Exchange& exchange) {
  Request request;
  request.group_id = kafka::Text::Copy(workload_.group);
  request.member_id = kafka::Text::Copy(member_.id);
  request.share_session_epoch = exchange.last ? -1 : epoch_;
  request.is_renew_ack = exchange.renews;
  for (const auto& [partition, acknowledgements] : exchange.acknowledgements) {
    auto& batches = EntryOf(request.topics, workload_.topics.ids.at(partition.topic), partition.partition)
                        .acknowledgement_batches;
    std::string text;
    for (const auto& [offset, acknowledgement] : acknowledgements) {
      if (batches.empty() || batches.back().last_offset + 1 != offset || workload_.random.Chance(0.1))
        batches.emplace_back().first_offset = offset;
      batches.back().last_offset = offset;
      batches.back().acknowledge_types.push_back(static_cast<int8_t>(acknowledgement.type));
      text += fmt::format(" {}:{}", offset, static_cast<int>(acknowledgement.type));
    }
    log::Debug("sim", "{} acknowledges {} to broker {} (offset:type):{}", member_.id, ToString(partition),
               broker_, text);
    for (auto& batch : batches) {
      std::vector<int8_t>& types = batch.acknowledge_types;
      if (std::ranges::count(types, types.front()) == std::ssize(types)) types.resize(1);
    }
  }
  return request;
}

kafka::ShareFetchRequest Session::FetchRequestOf(const Exchange& exchange) {
  auto request = RequestOf<kafka::ShareFetchRequest>(exchange);
  request.max_bytes = 0;
  if (exchange.last) return request;
  // A partition joins the session when a request names it, even if only to acknowledge its records.
  for (const auto& [partition, acknowledgements] : exchange.acknowledgements)
    partitions_.try_emplace(partition, -1);
  if (exchange.renews) return request;
  const std::map<TopicPartition, int32_t> wanted = WantedPartitions();
  for (const auto& [partition, leader_epoch] : wanted) {
    if (!partitions_.contains(partition))
      EntryOf(request.topics, workload_.topics.ids.at(partition.topic), partition.partition);
    partitions_[partition] = leader_epoch;
  }
  std::erase_if(partitions_, [&](const auto& entry) {
    const TopicPartition& partition = entry.first;
    if (wanted.contains(partition) || exchange.acknowledgements.contains(partition)) return false;
    request.forgotten_topics_data.push_back(
        {.topic_id = workload_.topics.ids.at(partition.topic), .partitions = {partition.partition.value()}});
    return true;
  });
  Xoshiro& random = workload_.random;
  request.max_wait_ms = OneOf(random, {0, 100, 500, 500, 500, 1500});
  request.min_bytes = workload_.Misbehave(0.1) ? OneOf(random, {0, 400}) : 1;
  request.max_bytes = workload_.Misbehave(0.2) ? OneOf(random, {1, 300, 2000}) : 1 << 20;
  request.max_records = workload_.Misbehave(0.5) ? OneOf(random, {1, 2, 5, 20}) : 500;
  request.batch_size = workload_.Misbehave(0.3) ? OneOf(random, {1, 4}) : request.max_records;
  if (member_.version >= 2) request.share_acquire_mode = static_cast<int8_t>(random.Below(2));
  return request;
}

void Session::OnAcknowledged(const TopicPartition& partition, Exchange& exchange,
                             std::optional<ErrorCode> error) {
  const auto sent = exchange.acknowledgements.extract(partition);
  if (!sent) return;
  log::Debug("sim", "{} gets {} for its acknowledgements of {}", member_.id,
             error ? kafka::Name(*error) : "no response", ToString(partition));
  // As in Apache Kafka, INVALID_REQUEST means that a new leader has not delivered these offsets yet.
  const bool refused = error == ErrorCode::kInvalidRecordState || error == ErrorCode::kInvalidRequest;
  if (refused) ++workload_.history.events["refused acknowledgements"];
  if (refused || (error && IsSessionError(*error))) return;
  const bool confirmed = error == ErrorCode::kNone;
  for (const auto& [offset, acknowledgement] : sent.mapped()) {
    const auto [type, delivery] = acknowledgement;
    if (type == AcknowledgeType::kAccept || type == AcknowledgeType::kReject) {
      workload_.history.partitions[partition].offsets[offset].verdicts.push_back(
          {broker_, confirmed ? std::optional(client_.now()) : std::nullopt});
    }
    const bool gives_up =
        type == AcknowledgeType::kReject ||
        (type == AcknowledgeType::kRelease && delivery->delivery_count >= workload_.history.delivery_limit);
    if (confirmed && gives_up && workload_.on_given_up)
      workload_.on_given_up(partition, offset, delivery->value);
    // After an expiry, the renewal may apply to a later lock that a lost response has acquired.
    if (type == AcknowledgeType::kRenew && confirmed && client_.now() < delivery->locked_until) {
      delivery->locked_until = exchange.sent_at + (lock_duration_ - kLockMargin);
      ++workload_.history.events["renewals"];
    }
  }
}

void Session::OnFetched(const TopicPartition& partition, const kafka::ShareFetchResponse_PartitionData& data,
                        MonotonicTime sent_at) {
  if (const ErrorCode error = kafka::ErrorFromCode(data.error_code); error != ErrorCode::kNone) {
    log::Debug("sim", "{} gets {} for {} from broker {}", member_.id, kafka::Name(error), ToString(partition),
               broker_);
    if (std::ranges::count(kRetriedFetchErrors, error) == 0)
      workload_.Violation(client_, "ShareFetch", error);
    member_.leaders_outdated = true;
    return;
  }
  const StatusOr<std::map<int64_t, std::string>> values = DecodeValues(data.records.contiguous());
  if (!values.ok()) return workload_.Violation(client_, "ShareFetch", ErrorCode::kCorruptMessage);
  PartitionHistory& history = workload_.history.partitions[partition];
  for (const auto& range : data.acquired_records) {
    log::Debug("sim", "{} acquires {} to {} of {} from broker {} in delivery {}", member_.id,
               range.first_offset, range.last_offset, ToString(partition), broker_, range.delivery_count);
    for (int64_t offset = range.first_offset; offset <= range.last_offset; ++offset) {
      Delivery*& held = held_[partition][offset] = nullptr;
      const auto value = values->find(offset);
      if (value == values->end()) {
        ++workload_.history.events["gaps"];
        continue;
      }
      held = &history.offsets[offset].deliveries.emplace_back(
          Delivery{session_, value->second, range.delivery_count, partitions_[partition], sent_at,
                   client_.now(), sent_at + (lock_duration_ - kLockMargin)});
      if (workload_.on_delivery) workload_.on_delivery(partition, value->second);
    }
  }
}

template <typename Response, typename Request>
env::Task<void> Session::Send(Request request, Exchange exchange) {
  ShareHistory& history = workload_.history;
  const auto response = co_await connection_->Call<Response>(std::move(request), member_.version);
  std::optional<ErrorCode> error;
  if (response.ok()) error = kafka::ErrorFromCode(response->message.error_code);
  if (error != ErrorCode::kNone) {
    log::Debug("sim", "{} loses its session on broker {}: {}", member_.id, broker_,
               error ? kafka::Name(*error) : Message(response.status()));
    if (error && !IsSessionError(*error)) workload_.Violation(client_, Request::kName, *error);
    while (!exchange.acknowledgements.empty())
      OnAcknowledged(TopicPartition(exchange.acknowledgements.begin()->first), exchange, error);
    for (const auto& [partition, leader_epoch] : partitions_) {
      if (!error && exchange.fetches)
        history.partitions[partition].unanswered_fetches.push_back({exchange.sent_at, client_.now()});
    }
    member_.leaders_outdated = true;
    co_return ForgetSession();
  }
  if (epoch_++ == 0) {
    session_ = history.sessions.size();
    history.sessions.push_back({member_.id, broker_});
  }
  history.sessions[session_].alive_until = exchange.sent_at;
  if (response->message.acquisition_lock_timeout_ms > 0)
    lock_duration_ = absl::Milliseconds(response->message.acquisition_lock_timeout_ms);
  for (const auto& topic : response->message.responses) {
    for (const auto& data : topic.partitions) {
      const TopicPartition partition{workload_.NameOf(topic.topic_id), PartitionIndex(data.partition_index)};
      if constexpr (std::is_same_v<Response, kafka::ShareFetchResponse>) {
        OnAcknowledged(partition, exchange, kafka::ErrorFromCode(data.acknowledge_error_code));
        OnFetched(partition, data, exchange.sent_at);
      } else {
        OnAcknowledged(partition, exchange, kafka::ErrorFromCode(data.error_code));
      }
    }
  }
  for (const auto& [partition, acknowledgements] : exchange.acknowledgements) {
    history.violations.push_back(fmt::format("{}: broker {} did not answer the acknowledgements of {}",
                                             ToString(partition), broker_, member_.id));
  }
  if (exchange.last) co_return ForgetSession();
  if (!workload_.Misbehave(0.02)) co_return;
  // The consumer acts as if the response had been lost. The history has its content, because the broker cannot
  // tell the difference.
  ++history.events["lost responses"];
  log::Debug("sim", "{} drops a response of broker {}", member_.id, broker_);
  held_.clear();
  if (workload_.random.Chance(0.5)) Disconnect();
  if (workload_.random.Chance(0.7)) {
    ForgetSession();
  } else if (--epoch_ == 0) {
    partitions_.clear();
  }
}

env::Task<void> Session::Step(bool last) {
  if (!connection_ || connection_->closed()) {
    StatusOr<Client::ConnectionPtr> connected = co_await client_.Connect(RequestTarget::Any());
    if (!connected.ok() || member_.phase == MemberState::Phase::kKilled) {
      member_.leaders_outdated = true;
      ForgetSession();
      co_return co_await env::Sleep(absl::Milliseconds(200));
    }
    connection_ = *std::move(connected);
  }
  Exchange exchange = PlanExchange(last);
  if (exchange.fetches || ((last || exchange.renews) && workload_.random.Chance(0.5))) {
    kafka::ShareFetchRequest request = FetchRequestOf(exchange);
    co_await Send<kafka::ShareFetchResponse>(std::move(request), std::move(exchange));
  } else {
    auto request = RequestOf<kafka::ShareAcknowledgeRequest>(exchange);
    co_await Send<kafka::ShareAcknowledgeResponse>(std::move(request), std::move(exchange));
  }
}

env::Task<void> Session::Run() {
  for (;;) {
    const bool slow = !held_.empty() && workload_.Misbehave(0.1);
    co_await Pause(workload_.control, slow ? workload_.BetweenMs(100, 1200) : workload_.BetweenMs(1, 80));
    if (member_.stalled_until > client_.now()) co_await env::Sleep(member_.stalled_until - client_.now());
    if (member_.phase != MemberState::Phase::kRunning) break;
    const bool wants_records = !workload_.suspended && !WantedPartitions().empty();
    if (wants_records || (epoch_ > 0 && !held_.empty())) {
      co_await Step(/*last=*/epoch_ > 0 && workload_.Misbehave(0.005));
    } else {
      co_await env::Sleep(absl::Milliseconds(200));
    }
  }
  if (member_.phase == MemberState::Phase::kClosing && epoch_ > 0) co_await Step(/*last=*/true);
  Disconnect();
}

}  // namespace dohle::sim::shares
