#include "cli/group/log_ranges.h"

#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/log_admin.h"
#include "lib/kafka/client/topic_admin.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/list_offsets_response.h"

namespace dohle::cli {
namespace {

using kafka::client::PartitionWithLeader;

Status OffsetsUnreadable(std::string_view name, const Status& status) {
  if (status.ok()) return status;
  // A leader that does not know its partition has other metadata than the broker that was asked before.
  return MakeStatus(absl::IsNotFound(status) ? StatusCode::kUnavailable : status.code(),
                    "Cannot read the offsets of {}: {}", name, Message(status));
}

// Records the topics that cannot be described in `failures`.
std::vector<PartitionWithLeader> LeadersOf(Session& session, kafka::client::ClusterClient& client,
                                           const std::set<std::string>& topics,
                                           const std::function<bool(const TopicPartition&)>& wanted,
                                           LogRanges& failures) {
  const std::vector<std::string> names(topics.begin(), topics.end());
  const auto described = session.Wait(kafka::client::TopicAdmin(client).DescribeTopics(names));
  std::vector<PartitionWithLeader> leaders;
  for (size_t i = 0; i < names.size(); ++i) {
    if (described[i].ok()) {
      for (const auto& partition : described[i]->partitions) {
        if (!wanted || wanted({names[i], PartitionIndex(partition.index)}))
          leaders.push_back({names[i], partition.index, partition.leader});
      }
    } else if (!absl::IsNotFound(described[i].status()) &&
               kafka::client::KafkaError(described[i].status()) != kafka::ErrorCode::kInvalidTopicException) {
      failures.unreadable_topics.insert(names[i]);
      failures.status.Update(OffsetsUnreadable(names[i], described[i].status()));
    }
  }
  return leaders;
}

Status SearchByTime(Session& session, const std::vector<PartitionWithLeader>& partitions, int64_t time_ms,
                    GroupOffsets& found) {
  std::map<NodeId, kafka::ListOffsetsRequest> requests;
  for (const PartitionWithLeader& partition : partitions) {
    auto& topics = requests[partition.leader].topics;
    if (topics.empty() || topics.back().name.view() != partition.topic)
      topics.emplace_back().name = partition.topic;
    topics.back().partitions.push_back({.partition_index = partition.partition, .timestamp = time_ms});
  }
  for (auto& [leader, request] : requests) {
    request.replica_id = -1;
    DOHLE_ASSIGN_OR_RETURN(const auto response,
                           session.Call<kafka::ListOffsetsResponse>(kafka::client::Route::Broker(leader),
                                                                    std::move(request), {1, 9}));
    for (const auto& topic : response.message.topics) {
      for (const auto& result : topic.partitions) {
        const TopicPartition partition{std::string(topic.name), PartitionIndex(result.partition_index)};
        DOHLE_RETURN_IF_ERROR(
            OffsetsUnreadable(ToString(partition), kafka::client::StatusFromKafka(result.error_code)));
        found[partition] = result.offset;
      }
    }
  }
  return OkStatus();
}

}  // namespace

LogRanges ReadLogRanges(Session& session, const std::set<std::string>& topics, absl::Duration patience,
                        const std::function<bool(const TopicPartition&)>& wanted) {
  const auto client = session.Connect();
  if (!client.ok()) return {{}, topics, client.status()};
  const env::MonotonicTime deadline = session.env().clock.Now() + patience;
  LogRanges ranges;
  const auto attempt = [&] {
    ranges = {};
    const auto leaders = LeadersOf(session, **client, topics, wanted, ranges);
    kafka::client::LogAdmin admin(**client);
    const auto starts = session.Wait(admin.EarliestOffsets(leaders));
    const auto ends = session.Wait(admin.LatestOffsets(leaders));
    for (size_t i = 0; i < leaders.size(); ++i) {
      const TopicPartition partition{leaders[i].topic, PartitionIndex(leaders[i].partition)};
      ranges.partitions[partition] = {starts[i].value_or(-1), ends[i].value_or(-1)};
      ranges.status.Update(
          OffsetsUnreadable(ToString(partition), (starts[i].ok() ? ends[i] : starts[i]).status()));
    }
    return session.env().clock.Now() < deadline ? ranges.status : OkStatus();
  };
  session.Retry(attempt).IgnoreError();  // The result contains the status.
  return ranges;
}

StatusOr<GroupOffsets> ReadOffsetsAtTime(Session& session, const LogRanges& ranges, int64_t time_ms) {
  DOHLE_ASSIGN_OR_RETURN(kafka::client::ClusterClient * client, session.Connect());
  std::set<std::string> topics;
  for (const auto& [partition, range] : ranges.partitions) topics.insert(partition.topic);
  const auto wanted = [&ranges](const TopicPartition& partition) {
    return ranges.partitions.contains(partition);
  };
  GroupOffsets offsets;
  const auto attempt = [&]() -> Status {
    LogRanges failures;
    const auto leaders = LeadersOf(session, *client, topics, wanted, failures);
    DOHLE_RETURN_IF_ERROR(failures.status);
    GroupOffsets found;
    DOHLE_RETURN_IF_ERROR(SearchByTime(session, leaders, time_ms, found));
    for (const auto& [partition, range] : ranges.partitions) {
      if (!found.contains(partition))
        return OffsetsUnreadable(ToString(partition),
                                 absl::UnavailableError("no broker reports the partition"));
      offsets[partition] = found[partition] < 0 ? range.end : found[partition];
    }
    return OkStatus();
  };
  DOHLE_RETURN_IF_ERROR(session.Retry(attempt));
  return offsets;
}

}  // namespace dohle::cli
