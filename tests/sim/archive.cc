#include "tests/sim/archive.h"

#include <map>
#include <set>
#include <utility>

#include "broker/archive/journal/journal_reader.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/list_offsets_response.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"

namespace dohle::sim {
namespace {

// An idle controller looks for orphans every five minutes, and deletes them in a later pass.
const absl::Duration kCleanWithin = absl::Minutes(20);
// A quiet archive keeps two copies of a commit and of a checkpoint, and the object that tests the store.
constexpr size_t kJournalObjects = 5;

Status CompareObjects(std::set<std::string> named, const std::map<std::string, std::string>& objects) {
  size_t others = 0;
  for (const auto& [key, content] : objects) {
    if (!key.starts_with("chunks/")) {
      ++others;
    } else if (named.erase(key) == 0) {
      return DataLossError("{} has leaked", key);
    }
  }
  if (!named.empty()) return DataLossError("the catalog names {}, which does not exist", *named.begin());
  return others > kJournalObjects ? DataLossError("the journal still has {} objects", others) : OkStatus();
}

env::Task<Status> CheckBucket(object_store::SimBucket* bucket, Client* client) {
  kafka::MetadataRequest request;
  request.topics.reset();
  const auto metadata =
      co_await client->Call<kafka::MetadataResponse>(RequestTarget::Any(), std::move(request), 12);
  if (!metadata.ok()) co_return metadata.status();
  std::map<std::string, std::string> names;
  for (const auto& topic : metadata->message.topics) names[ToString(topic.topic_id)] = topic.name->view();
  const std::unique_ptr<object_store::ObjectStore> store = bucket->NewClient();
  const StatusOr<archive::Catalog> catalog = co_await archive::ReadCatalog(*store);
  if (!catalog.ok()) co_return catalog.status();
  std::set<std::string> named;
  for (const auto& [id, logs] : catalog->topics) {
    if (!names.contains(ToString(id)))
      co_return DataLossError("the catalog has the deleted topic {}", ToString(id));
    for (const auto& [index, log] : logs) {
      for (const archive::Chunk& chunk : log->set_aside) named.insert(archive::ChunkKey({id, index}, chunk));
      if (log->chunks.empty()) continue;
      const TopicPartition partition{names[ToString(id)], index};
      const StatusOr<int64_t> start = co_await ListOffset(client, partition, kLogStart);
      if (!start.ok()) co_return start.status();
      if (log->chunks.front().end_offset.value() <= *start)
        co_return DataLossError("{} has a chunk below its log start {}", ToString(partition), *start);
      for (const archive::Chunk& chunk : log->chunks) named.insert(archive::ChunkKey({id, index}, chunk));
    }
  }
  co_return CompareObjects(std::move(named), bucket->objects());
}

}  // namespace

std::string DrawStoreFault(object_store::SimBucket& bucket, const Cluster& cluster, Xoshiro& random) {
  object_store::SimBucketFaults& faults = bucket.faults();
  faults.page_size = size_t{4} << random.Below(8);
  faults.empty_page = 0.1;
  faults.timeout = absl::Seconds(random.Between(1, 10));
  switch (random.Below(12)) {
    case 0:
      faults.outage =
          random.Chance(0.5) ? absl::UnavailableError("outage") : absl::PermissionDeniedError("denied");
      return "is down";
    case 1:
      return "is unreachable from " +
             *faults.unreachable.insert(cluster.host(random.Below(cluster.size()))).first;
    case 2:
      faults.max_delay = absl::Milliseconds(200 << random.Below(8));
      return "takes up to " + absl::FormatDuration(faults.max_delay);
    case 3:
    case 4:
      faults.error = faults.lost_response = 0.15;
      return "fails requests and loses responses";
    case 5:
      faults.late = 0.2;
      return "applies requests after their timeout";
    case 6:
      faults.corrupt_read = faults.short_read = 0.2;
      return "damages downloads";
    case 7:
      faults.error = faults.lost_response = faults.late = faults.corrupt_read = faults.short_read = 0.04;
      return "has all faults now and then";
    case 8:
      faults.slow_write = 0.2;
      return "stalls some writes";
    default:
      return "is healthy";
  }
}

std::string DamageObject(object_store::SimBucket& bucket, const std::string& key, size_t position,
                         Xoshiro& random) {
  std::string& content = bucket.objects().at(key);
  DOHLE_CHECK(position < content.size());
  switch (random.Below(3)) {
    case 0:
      bucket.objects().erase(key);
      return "is deleted";
    case 1:
      content.resize(position);
      return "is truncated";
    default:
      content[position] ^= 1;
      return "has a flipped bit";
  }
}

env::Task<StatusOr<int64_t>> ListOffset(Client* client, TopicPartition partition, int64_t timestamp,
                                        bool any_replica) {
  kafka::ListOffsetsRequest request;
  request.replica_id = any_replica ? -2 : -1;
  request.timeout_ms = 3000;
  auto& topic = request.topics.emplace_back();
  topic.name = kafka::Text::Copy(partition.topic);
  auto& wanted = topic.partitions.emplace_back();
  wanted.partition_index = partition.partition.value();
  wanted.timestamp = timestamp;
  const RequestTarget leader = RequestTarget::LeaderOf(partition);
  const auto response = co_await client->Call<kafka::ListOffsetsResponse>(leader, std::move(request), 10);
  if (!response.ok()) co_return response.status();
  const auto& found = response->message.topics.at(0).partitions.at(0);
  if (found.error_code == 0) co_return found.offset;
  client->Forget(leader);
  co_return UnavailableError("ListOffsets for {} failed with {}", ToString(partition),
                             kafka::Name(kafka::ErrorFromCode(found.error_code)));
}

Status AwaitCleanBucket(Cluster& cluster, Client& client) {
  if (cluster.bucket() == nullptr) return OkStatus();
  return cluster.Retry(
      client.executor(), [&] { return CheckBucket(cluster.bucket(), &client); }, kCleanWithin);
}

}  // namespace dohle::sim
