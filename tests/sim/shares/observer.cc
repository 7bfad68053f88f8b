#include "tests/sim/shares/observer.h"

#include <algorithm>
#include <utility>

#include "lib/base/log.h"
#include "lib/kafka/messages/describe_share_group_offsets_request.h"
#include "lib/kafka/messages/describe_share_group_offsets_response.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/list_offsets_response.h"

namespace dohle::sim::shares {

env::Task<void> WatchLeaderships(env::Env* env, ShareWorkload* workload, int32_t broker) {
  constexpr int64_t kLatestOffset = -1;
  Client client(*env, {workload->brokers.at(static_cast<size_t>(broker - 1))}, "observer");
  for (;;) {
    co_await Pause(workload->control, absl::Milliseconds(400));
    // Only the leader answers this request, and it reports the latest offset with its current epoch.
    kafka::ListOffsetsRequest request;
    request.replica_id = -1;
    for (const auto& [name, count] : workload->topics.partitions) {
      auto& topic = request.topics.emplace_back();
      topic.name = kafka::Text::Copy(name);
      for (int32_t i = 0; i < count; ++i)
        topic.partitions.push_back({.partition_index = i, .timestamp = kLatestOffset});
    }
    const MonotonicTime sent_at = client.now();
    const auto response =
        co_await client.Call<kafka::ListOffsetsResponse>(RequestTarget::Any(), std::move(request), 7);
    if (!response.ok()) continue;
    for (const auto& topic : response->message.topics) {
      for (const auto& one : topic.partitions) {
        if (one.error_code != 0 || one.leader_epoch < 0) continue;
        const TopicPartition partition{std::string(topic.name.view()), PartitionIndex(one.partition_index)};
        Leadership& leadership =
            workload->history.partitions[partition].SawLeader(one.leader_epoch, broker, client.now());
        if (leadership.confirmed_from == MonotonicTime::Max())
          log::Debug("sim", "Broker {} leads {} in epoch {}", broker, ToString(partition), one.leader_epoch);
        leadership.confirmed_from = std::min(leadership.confirmed_from, client.now());
        leadership.confirmed_until = sent_at;
      }
    }
  }
}

env::Task<void> WatchProgress(env::Env* env, ShareWorkload* workload) {
  Client client(*env, workload->brokers, "observer");
  for (;;) {
    co_await Pause(workload->control, absl::Seconds(1));
    (void)co_await RecordProgress(&client, workload);
  }
}

env::Task<Status> RecordProgress(Client* client, ShareWorkload* workload) {
  const RequestTarget coordinator = RequestTarget::CoordinatorOf(kGroupId);
  kafka::DescribeShareGroupOffsetsRequest request;
  request.groups.emplace_back().group_id = kafka::Text::Copy(kGroupId);
  for (const auto& [name, count] : workload->topics.partitions) {
    auto& topic = request.groups.back().topics->emplace_back();
    topic.topic_name = kafka::Text::Copy(name);
    for (int32_t i = 0; i < count; ++i) topic.partitions.push_back(i);
  }
  const auto response =
      co_await client->Call<kafka::DescribeShareGroupOffsetsResponse>(coordinator, std::move(request), 1);
  if (!response.ok()) co_return response.status();
  const auto& group = response->message.groups.at(0);
  int16_t error = group.error_code;
  for (const auto& topic : group.topics) {
    for (const auto& one : topic.partitions) {
      if (one.error_code != 0) {
        error = one.error_code;
        continue;
      }
      const TopicPartition partition{std::string(topic.topic_name.view()),
                                     PartitionIndex(one.partition_index)};
      log::Debug("sim", "{} has the start offset {} and a lag of {}", ToString(partition), one.start_offset,
                 one.lag);
      workload->history.partitions[partition].progress.push_back({one.start_offset, one.lag, client->now()});
    }
  }
  if (error == 0) co_return OkStatus();
  client->Forget(coordinator);
  co_return UnavailableError("DescribeShareGroupOffsets failed with {}",
                             kafka::Name(kafka::ErrorFromCode(error)));
}

}  // namespace dohle::sim::shares
