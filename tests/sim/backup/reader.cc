#include "tests/sim/backup/reader.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "lib/kafka/messages/list_partition_reassignments_request.h"
#include "lib/kafka/messages/list_partition_reassignments_response.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"
#include "lib/kafka/messages/offset_fetch_request.h"
#include "lib/kafka/messages/offset_fetch_response.h"
#include "lib/kafka/private_request.h"
#include "lib/kafka/record.h"
#include "tests/sim/archive.h"
#include "tests/sim/transactions/reader.h"

namespace dohle::sim::backups {
namespace {

Status AddFetched(const FetchedEntries& fetched, RestoredPartition& partition) {
  std::set<int64_t> committed;
  for (const LogEntry& entry : WithoutAborted(fetched)) committed.insert(entry.offset);
  kafka::BatchCursor cursor(fetched.batches);
  while (const auto batch = cursor.Next()) {
    DOHLE_ASSIGN_OR_RETURN(kafka::RecordReader reader, kafka::RecordReader::Open(*batch, 1 << 20));
    for (kafka::Record record; reader.Next(&record);) {
      const int64_t offset = record.offset.value();
      if (offset < partition.stable_end) continue;
      if (batch->is_control()) {
        partition.markers[offset] = batch->producer_id().value();
        continue;
      }
      const std::vector<kafka::RecordHeader> headers = record.headers.Decode();
      partition.records.push_back(
          {.offset = offset,
           .id = ParseValue(record.value.value_or(headers.empty() ? "" : headers[0].key)),
           .key = std::string(record.key.value_or("")),
           .tombstone = !record.value,
           .timestamp_ms = record.timestamp_ms,
           .batch_crc = batch->crc(),
           .visible = !batch->is_transactional() || committed.contains(offset)});
    }
  }
  partition.stable_end = fetched.next_offset;
  return OkStatus();
}

env::Task<Status> ReadPartition(Client* client, TopicPartition where, RestoredPartition* partition) {
  // Unlike a fetch, this request fails while the high watermark of a new leader lags.
  const StatusOr<int64_t> end = co_await ListOffset(client, where, kLogEnd);
  if (!end.ok()) co_return end.status();
  const StatusOr<int64_t> start = co_await ListOffset(client, where, kLogStart);
  if (!start.ok()) co_return start.status();
  *partition = {.start = *start, .stable_end = *start, .end = *end, .groups = partition->groups};
  const int64_t began_ms = client->wall_ms();
  while (partition->stable_end < *end) {
    const FetchOptions options{.partition = where, .offset = partition->stable_end, .wait_ms = 500};
    const StatusOr<FetchedEntries> fetched = co_await FetchEntries(client, options);
    if (!fetched.ok()) co_return fetched.status();
    DOHLE_CO_RETURN_IF_ERROR(AddFetched(*fetched, *partition));
    if (fetched->high_watermark >= *end && partition->stable_end >= fetched->last_stable_offset) break;
    if (fetched->next_offset == options.offset)
      co_return UnavailableError("{} returns nothing at offset {}", ToString(where), options.offset);
  }
  // A reader that takes longer than delete.retention.ms may see a value and miss its tombstone.
  if (where.topic.starts_with(kKeyed) && client->wall_ms() - began_ms >= kTombstoneLifeMs)
    co_return UnavailableError("reading {} took too long", ToString(where));
  co_return OkStatus();
}

// Most clients name the topics, and the newest ones use their ids.
env::Task<Status> ReadGroup(Client* client, std::string group, const TopicList* listed, Content* content) {
  const bool by_id = client->wall_ms() % 4 == 0;
  kafka::OffsetFetchRequest request;
  request.require_stable = true;
  request.groups.emplace_back().group_id = kafka::Text::Copy(group);
  auto& topics = *request.groups[0].topics;
  for (const auto& [where, partition] : *content) {
    if (where.partition.value() == 0) {
      topics.emplace_back().name = kafka::Text::Copy(where.topic);
      if (by_id) topics.back().topic_id = listed->at(where.topic).id;
    }
    topics.back().partition_indexes.push_back(where.partition.value());
  }
  const RequestTarget coordinator = RequestTarget::CoordinatorOf(group);
  const auto response =
      co_await client->Call<kafka::OffsetFetchResponse>(coordinator, std::move(request), by_id ? 10 : 9);
  if (!response.ok()) co_return response.status();
  int16_t error = response->message.groups.at(0).error_code;
  for (const auto& topic : response->message.groups[0].topics) {
    const auto named = std::ranges::find_if(*listed, [&](const auto& entry) {
      return by_id ? entry.second.id == topic.topic_id : entry.first == topic.name.view();
    });
    if (named == listed->end()) co_return DataLossError("OffsetFetch has returned another topic");
    for (const auto& found : topic.partitions) {
      if (found.error_code != 0) error = found.error_code;
      if (found.error_code != 0 || found.committed_offset < 0) continue;
      RestoredOffset offset{found.committed_offset};
      if (!found.metadata || !absl::SimpleAtoi(std::string(found.metadata->view()), &offset.transaction))
        offset.transaction = -1;
      content->at({named->first, PartitionIndex(found.partition_index)}).groups.emplace(group, offset);
    }
  }
  if (error == 0) co_return OkStatus();
  client->Forget(coordinator);
  co_return UnavailableError("OffsetFetch for {} failed with {}", group,
                             kafka::Name(kafka::ErrorFromCode(error)));
}

// `ranges` is a text such as "0-2,7".
bool IsInRanges(const std::string& ranges, int32_t index) {
  const std::vector<std::string> parts = absl::StrSplit(ranges, ',', absl::SkipEmpty());
  return std::ranges::any_of(parts, [index](const std::string& range) {
    return std::stoi(range) <= index && index <= std::stoi(range.substr(range.find('-') + 1));
  });
}

}  // namespace

env::Task<StatusOr<TopicList>> ListTopics(Client* client) {
  kafka::MetadataRequest request;
  request.topics.reset();
  const auto response =
      co_await client->Call<kafka::MetadataResponse>(RequestTarget::Any(), std::move(request), 12);
  if (!response.ok()) co_return response.status();
  TopicList topics;
  for (const auto& topic : response->message.topics)
    topics[std::string(topic.name->view())] = {topic.topic_id, static_cast<int32_t>(topic.partitions.size())};
  co_return topics;
}

env::Task<StatusOr<backup::Response>> CallBackup(Client* client, backup::Request request) {
  kafka::ListPartitionReassignmentsRequest carrier;
  carrier.topics.emplace();
  carrier.private_request = kafka::FramePrivateRequest(kafka::PrivateApi::kBackup, backup::Encode(request));
  const auto response = co_await client->Call<kafka::ListPartitionReassignmentsResponse>(
      RequestTarget::Any(), std::move(carrier), 0);
  if (!response.ok()) co_return UnavailableError("{}", Message(response.status()));
  if (!response->message.private_response) co_return UnavailableError("the controller has not responded");
  co_return backup::ParseResponse(response->message.private_response->view());
}

env::Task<StatusOr<Content>> ReadContent(Client* client, TopicList topics, bool with_groups) {
  Content content;
  std::vector<std::function<env::Task<Status>()>> parts;
  for (const auto& [name, topic] : topics) {
    for (int32_t i = 0; i < topic.partitions && !name.starts_with("__"); ++i) {
      const TopicPartition where{name, PartitionIndex(i)};
      parts.push_back(std::bind_front(&ReadPartition, client, where, &content[where]));
    }
  }
  if (parts.empty()) co_return content;
  for (const char* group : kGroups) {
    if (with_groups) parts.push_back(std::bind_front(&ReadGroup, client, group, &topics, &content));
  }
  // Only the first part races with the restore, so that part varies.
  std::ranges::rotate(parts, parts.begin() + client->wall_ms() % std::ssize(parts));
  const MonotonicTime began = client->now();
  for (const auto& read : parts) {
    for (Status status = co_await read(); !status.ok(); status = co_await read()) {
      if (absl::IsDataLoss(status) || client->now() - began > kStepLimit) co_return status;
      co_await env::Sleep(std::clamp((client->now() - began) / 2, absl::Milliseconds(30), absl::Seconds(2)));
    }
  }
  co_return content;
}

void AddTopic(const Timeline& timeline, const Content& content, const std::string& topic,
              const backup::TopicRestore& origin, Restored& restored) {
  for (const auto& [name, known] : timeline.topics) {
    if (known.id != origin.source_topic_id) continue;
    if (restored.only_topic) restored.only_topic = name;
    for (const auto& [where, partition] : content) {
      if (where.topic != topic) continue;
      RestoredPartition& added = restored.partitions[{name, where.partition}] = partition;
      added.stale_offsets = !origin.stale_offsets_partitions.empty();
      added.stale = IsInRanges(origin.stale_partitions, where.partition.value());
      for (const backup::Omission& omission : origin.omissions) {
        if (omission.partition == where.partition.value()) added.omissions.push_back(omission);
      }
    }
  }
}

}  // namespace dohle::sim::backups
