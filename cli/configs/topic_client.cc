#include "cli/configs/topic_client.h"

#include <algorithm>

#include "lib/base/backoff.h"
#include "lib/base/error_cause.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/topic_admin.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/list_offsets_response.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"

namespace dohle::cli {

using kafka::client::Route;
using kafka::client::StatusFromKafka;

bool IsTransientTopicError(const Status& status) { return IsTransient(status) || absl::IsNotFound(status); }

Status TopicFailure(const Session& session, std::string_view action, std::string_view topic,
                    const Status& status) {
  if (status.ok()) return status;
  const std::string& program = session.options().program;
  std::string_view reason = Message(status);
  if (reason.ends_with('.')) reason.remove_suffix(1);
  std::string advice;
  if (absl::IsNotFound(status)) {
    reason = "it does not exist";
    advice = fmt::format(" `{} topic list` shows the topics.", program);
  } else if (absl::IsPermissionDenied(status)) {
    advice = fmt::format(" Check your permissions with `{} doctor --topic {}`.", program, topic);
  } else if (IsTransientTopicError(status)) {
    advice = fmt::format(" Check the brokers with `{} cluster health`.", program);
  } else if (kafka::client::KafkaError(status) == kafka::ErrorCode::kMessageTooLarge) {
    advice = " Raise the topic's max.message.bytes, or pass --compression.";
  }
  return MakeStatus(status.code(), ErrorCause::kNamesAction, "Cannot {} topic {}: {}.{}", action, topic,
                    reason, advice);
}

Status OffsetBeyondEnd(std::string_view topic, int32_t partition, int64_t offset, int64_t end) {
  return MakeStatus(StatusCode::kOutOfRange,
                    "Partition {} of topic {} ends at offset {}, before offset {}. Pass a lower --offset, or "
                    "select another --partition.",
                    partition, topic, end, offset);
}

int32_t ReplicationTimeoutMs(const Session& session) {
  return static_cast<int32_t>(
      absl::ToInt64Milliseconds(std::min(session.options().timeout / 2, absl::Minutes(1))));
}

void PollUntil(Session& session, absl::Duration patience, const std::function<bool()>& done) {
  constexpr Backoff kBackoff = Backoff::FromMs(10, 500);
  if (done()) return;
  const env::MonotonicTime deadline = session.env().clock.Now() + patience;
  for (int failures = 0; session.env().clock.Now() < deadline; ++failures) {
    session.Sleep(kBackoff.Delay(failures));
    if (done()) return;
  }
}

Status TopicClient::Open(bool auto_create) {
  // The response is the same whether a broker is creating the topic or will never do so.
  constexpr absl::Duration kCreationWait = absl::Seconds(10);
  DOHLE_RETURN_IF_ERROR(session_.Connect().status());
  Status status;
  PollUntil(session_, std::min(patience_, kCreationWait), [&] {
    status = session_.Retry([&] { return Refresh(Route::Any(), auto_create); });
    return !auto_create || !absl::IsNotFound(status);
  });
  return TopicFailure(session_, "access", name_, status);
}

Status TopicClient::Refresh(Route from, bool auto_create) {
  // The source of a link may be older than Kafka 2.8. The id of its topics is then zero.
  constexpr kafka::VersionRange kVersionsWithAutoCreate{4, 12};
  kafka::MetadataRequest request;
  request.topics->emplace_back().name = name_;
  request.allow_auto_topic_creation = auto_create;
  DOHLE_ASSIGN_OR_RETURN(
      const auto response,
      session_.Call<kafka::MetadataResponse>(std::move(from), std::move(request), kVersionsWithAutoCreate));
  if (response.message.topics.empty()) return absl::UnavailableError("the response omits the topic");
  const auto& topic = response.message.topics[0];
  if (topic.partitions.empty()) {
    DOHLE_RETURN_IF_ERROR(StatusFromKafka(topic.error_code));
    return absl::UnavailableError("the response lists no partition");
  }
  if (!leaders_.empty() && topic.topic_id != id_)
    return absl::AbortedError("it was deleted and created again");
  id_ = topic.topic_id;
  leaders_.resize(std::max(leaders_.size(), topic.partitions.size()));
  for (const auto& partition : topic.partitions) {
    const auto index = static_cast<size_t>(partition.partition_index);
    if (index < leaders_.size()) leaders_[index] = {NodeId(partition.leader_id), partition.leader_epoch};
  }
  return OkStatus();
}

StatusOr<std::optional<kafka::KeyOrder>> TopicClient::ReadKeyOrder() {
  DOHLE_ASSIGN_OR_RETURN(auto* client, session_.Connect());
  std::optional<kafka::KeyOrder> order;
  const Status status = session_.Retry([&] {
    const auto settings = session_.Wait(kafka::client::TopicAdmin(*client).DescribeTopicConfigs({name_}))[0];
    if (settings.ok()) order = kafka::KeyOrder::Of({settings->begin(), settings->end()}, partition_count());
    // A broker may not have learned of a new topic yet.
    if (absl::IsNotFound(settings.status())) return absl::UnavailableError(settings.status().message());
    return absl::IsPermissionDenied(settings.status()) ? OkStatus() : settings.status();
  });
  DOHLE_RETURN_IF_ERROR(TopicFailure(session_, "read the settings of", name_, status));
  return order;
}

Status TopicClient::CheckPartition(int64_t partition) const {
  if (partition >= 0 && partition < partition_count()) return OkStatus();
  return MakeStatus(StatusCode::kNotFound, "Topic {} has no partition {}. Its last partition is {}.", name_,
                    partition, partition_count() - 1);
}

StatusOr<std::vector<int32_t>> TopicClient::Select(const Invocation& invocation) const {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<int32_t> wanted, invocation.Ids("--partition"));
  for (const int32_t partition : wanted) DOHLE_RETURN_IF_ERROR(CheckPartition(partition));
  std::vector<int32_t> selected;
  for (int32_t partition = 0; partition < partition_count(); ++partition) {
    if (!invocation.Has("--partition") || std::count(wanted.begin(), wanted.end(), partition) > 0)
      selected.push_back(partition);
  }
  return selected;
}

Status TopicClient::SendToLeaders(std::string_view action, std::vector<int32_t> partitions,
                                  const LeaderRequest& request) {
  const Status omitted = absl::UnavailableError("the response omits the partition");
  Status failure;
  PollUntil(session_, patience_, [&] {
    if (!failure.ok()) {
      failure = TopicFailure(session_, action, name_, Refresh());
      if (!failure.ok()) return !IsTransientTopicError(failure);
    }
    std::map<NodeId, std::map<int32_t, Status>> by_leader;
    for (const int32_t partition : std::exchange(partitions, {}))
      by_leader[leader(partition).id][partition] = omitted;
    for (auto& [node, results] : by_leader) {
      const Status sent = node == kNoNode ? absl::UnavailableError("the partition has no leader")
                                          : request(Route::Broker(node), results);
      for (const auto& [partition, result] : results) {
        if (result.ok()) continue;
        failure = TopicFailure(session_, fmt::format("{} partition {} of", action, partition), name_,
                               sent.ok() ? result : sent);
        if (!IsTransientTopicError(failure)) return true;
        partitions.push_back(partition);
      }
    }
    return failure.ok();
  });
  return failure;
}

Status TopicClient::FindOffsets(const std::vector<int32_t>& partitions, int64_t timestamp_ms,
                                OffsetByPartition& offsets, bool read_committed) {
  constexpr kafka::VersionRange kVersionsWithoutTimeout{2, 9};
  const auto send = [&](Route route, std::map<int32_t, Status>& results) -> Status {
    kafka::ListOffsetsRequest request{.replica_id = -1, .isolation_level = read_committed};
    request.topics.emplace_back().name = name_;
    for (const auto& [partition, result] : results)
      request.topics[0].partitions.push_back({partition, leader(partition).epoch, timestamp_ms});
    DOHLE_ASSIGN_OR_RETURN(const auto response,
                           session_.Call<kafka::ListOffsetsResponse>(std::move(route), std::move(request),
                                                                     kVersionsWithoutTimeout));
    for (const auto& topic : response.message.topics) {
      for (const auto& found : topic.partitions) {
        if (!results.contains(found.partition_index)) continue;
        results[found.partition_index] = StatusFromKafka(found.error_code);
        if (found.error_code == 0 && found.offset >= 0) offsets[found.partition_index] = found.offset;
      }
    }
    return OkStatus();
  };
  return SendToLeaders("find the offsets of", partitions, send);
}

OffsetByPartition TopicClient::FindReplicaOffsets(NodeId broker, const std::vector<int32_t>& partitions,
                                                  int64_t timestamp_ms) {
  constexpr int32_t kDebuggingReplica = -2;
  kafka::ListOffsetsRequest request{.replica_id = kDebuggingReplica};
  request.topics.emplace_back().name = name_;
  for (const int32_t partition : partitions)
    request.topics[0].partitions.push_back({partition, leader(partition).epoch, timestamp_ms});
  const auto response =
      session_.Call<kafka::ListOffsetsResponse>(Route::Broker(broker), std::move(request), {8, 9});
  OffsetByPartition offsets;
  if (!response.ok()) return offsets;
  for (const auto& topic : response->message.topics) {
    for (const auto& found : topic.partitions) {
      if (found.error_code == 0 && found.offset >= 0) offsets[found.partition_index] = found.offset;
    }
  }
  return offsets;
}

}  // namespace dohle::cli
