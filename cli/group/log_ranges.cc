#include "cli/group/log_ranges.h"

#include "cli/configs/topic_client.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/log_admin.h"
#include "lib/kafka/client/topic_admin.h"

namespace dohle::cli {
namespace {

using kafka::client::PartitionWithLeader;

Status OffsetsUnreadable(std::string_view name, const Status& status) {
  if (status.ok()) return status;
  // A leader that does not know its partition has other metadata than the broker that was asked before.
  return MakeStatus(absl::IsNotFound(status) ? StatusCode::kUnavailable : status.code(),
                    "Cannot read the offsets of {}: {}", name, Message(status));
}

}  // namespace

ExistingTopics ReadExistingTopics(Session& session, const std::set<std::string>& names) {
  const auto client = session.Connect();
  if (!client.ok()) return {{}, names, client.status()};
  const std::vector<std::string> listed(names.begin(), names.end());
  auto described = session.Wait(kafka::client::TopicAdmin(**client).DescribeTopics(listed));
  ExistingTopics existing;
  for (size_t i = 0; i < listed.size(); ++i) {
    if (described[i].ok()) {
      existing.topics.push_back(*std::move(described[i]));
    } else if (!absl::IsNotFound(described[i].status()) &&
               kafka::client::KafkaError(described[i].status()) != kafka::ErrorCode::kInvalidTopicException) {
      existing.unreadable.insert(listed[i]);
      existing.status.Update(OffsetsUnreadable(listed[i], described[i].status()));
    }
  }
  return existing;
}

LogRanges ReadLogRanges(Session& session, const std::set<std::string>& topics, absl::Duration patience,
                        const std::function<bool(const TopicPartition&)>& wanted) {
  const auto client = session.Connect();
  if (!client.ok()) return {{}, client.status()};
  const env::MonotonicTime deadline = session.env().clock.Now() + patience;
  LogRanges ranges;
  const auto attempt = [&] {
    const ExistingTopics existing = ReadExistingTopics(session, topics);
    ranges = {{}, existing.status};
    std::vector<PartitionWithLeader> leaders;
    for (const auto& topic : existing.topics) {
      for (const auto& partition : topic.partitions) {
        if (!wanted || wanted({topic.name, PartitionIndex(partition.index)}))
          leaders.push_back({topic.name, partition.index, partition.leader});
      }
    }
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
  GroupOffsets offsets;
  std::map<std::string, std::vector<int32_t>> topics;
  for (const auto& [partition, range] : ranges.partitions) {
    offsets[partition] = range.end;
    topics[partition.topic].push_back(partition.partition.value());
  }
  for (const auto& [name, indexes] : topics) {
    TopicClient topic(session, name);
    DOHLE_RETURN_IF_ERROR(topic.Open());
    for (const int32_t index : indexes) DOHLE_RETURN_IF_ERROR(topic.CheckPartition(index));
    OffsetByPartition found;
    DOHLE_RETURN_IF_ERROR(topic.FindOffsets(indexes, time_ms, found));
    for (const auto& [index, offset] : found) offsets[{name, PartitionIndex(index)}] = offset;
  }
  return offsets;
}

}  // namespace dohle::cli
