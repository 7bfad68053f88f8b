#include "tests/sim/disk_loss.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "broker/archive/journal/journal_reader.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"
#include "lib/kafka/messages/produce_response.h"
#include "tests/sim/admin.h"
#include "tests/sim/consumer.h"

namespace dohle::sim {
namespace {

constexpr absl::Duration kLossStepLimit = absl::Minutes(4);

struct DiskLoss {
  Status Await(std::string_view what, const std::function<env::Task<Status>()>& attempt) {
    const Status status = cluster.Retry(client.executor(), attempt, kLossStepLimit);
    if (!violation.ok()) return violation;
    return status.ok() ? status : UnavailableError("{} did not succeed: {}", what, Message(status));
  }
  void RunFor(int64_t max_ms) {
    cluster.RunUntil([] { return false; }, absl::Milliseconds(random.Between(0, max_ms)));
  }

  env::Task<Status> Create(NewTopic topic) {
    (void)co_await CreateTopic(&client, std::move(topic));
    kafka::MetadataRequest request;
    request.topics.emplace().emplace_back().name = kafka::Text::Copy(partition.topic);
    const auto response =
        co_await client.Call<kafka::MetadataResponse>(RequestTarget::Any(), std::move(request), 12);
    if (!response.ok() || response->message.topics.at(0).partitions.empty())
      co_return UnavailableError("the topic is unknown");
    id.topic_id = response->message.topics.at(0).topic_id;
    co_return OkStatus();
  }

  env::Task<Status> Write() {
    kafka::RecordBatchBuilder builder{kafka::BatchOptions()};
    for (int i = 0; i < 3; ++i)
      builder.Append(client.wall_ms(), std::nullopt, fmt::format("{:<100}", ++values));
    const RequestTarget leader = RequestTarget::LeaderOf(partition);
    kafka::ProduceRequest request = ProduceRequestOf(partition, builder);
    const auto response = co_await client.Call<kafka::ProduceResponse>(leader, std::move(request), 12);
    if (!response.ok()) co_return response.status();
    const auto& result = response->message.responses.at(0).partition_responses.at(0);
    if (result.error_code != 0) {
      client.Forget(leader);
      co_return UnavailableError("the write failed with {}",
                                 kafka::Name(kafka::ErrorFromCode(result.error_code)));
    }
    if (result.base_offset < held_end)
      violation = DataLossError("offset {} was used again, although the bucket held it", result.base_offset);
    written_end = result.base_offset + 3;
    co_return OkStatus();
  }

  // Replaces `records` with the first `end` records of the partition.
  env::Task<Status> Read(int64_t end, std::map<int64_t, std::string>* records) {
    records->clear();
    for (int64_t next = 0; next < end;) {
      const StatusOr<Fetched> fetched = co_await FetchFrom(&client, partition, next, 500);
      if (!fetched.ok()) co_return fetched.status();
      if (fetched->error != 0 || fetched->next_offset == next)
        co_return UnavailableError("offset {} is not served, and the error is {}", next, fetched->error);
      for (const ReadRecord& record : fetched->records) {
        if (record.offset < end) records->emplace(record.offset, record.value);
      }
      next = fetched->next_offset;
    }
    co_return OkStatus();
  }

  // Reads how far the bucket holds the partition, and fails if that is below `at_least`.
  env::Task<Status> ReadBucket(int64_t at_least, int64_t* end) {
    const std::unique_ptr<object_store::ObjectStore> store = cluster.bucket()->NewClient();
    DOHLE_CO_ASSIGN_OR_RETURN(const archive::Catalog catalog, co_await archive::ReadCatalog(*store));
    const auto backup = catalog.FindBackup(id);
    *end = std::max(archive::FindOrEmpty(&catalog, id)->end_offset(), backup ? backup->end_offset : Offset(0))
               .value();
    co_return *end >= at_least ? OkStatus() : UnavailableError("the bucket ends at offset {}", *end);
  }

  Status Fill(NewTopic topic) {
    DOHLE_RETURN_IF_ERROR(Await("recovery before the loss", [&] { return CheckFullIsr(&client); }));
    DOHLE_RETURN_IF_ERROR(Await("creating a topic", [&] { return Create(topic); }));
    int64_t end = 0;
    for (int64_t left = random.Between(12, 30); left > 0; --left) {
      DOHLE_RETURN_IF_ERROR(Await("a write", [&] { return Write(); }));
      RunFor(left > 3 ? 400 : 10);
      if (left == 4) DOHLE_RETURN_IF_ERROR(Await("an upload", [&] { return ReadBucket(1, &end); }));
    }
    return Await("reading the original", [&] { return Read(written_end, &original); });
  }

  Status Destroy(bool one_disk) {
    const size_t first = one_disk ? cluster.size() - 1 : 0;
    faults.Note(one_disk ? "the only replica of a partition loses its disk"
                         : "all replicas of a partition are lost");
    for (size_t i = cluster.size(); i-- > first;) {
      if (one_disk) {
        cluster.Crash(i, env::SimNode::CrashKind::kPower);
        cluster.ScheduleDiskReplacement(i);
        continue;
      }
      cluster.RestartCleanly(i, absl::Hours(1));
      DOHLE_CHECK(cluster.RunUntil([&] { return !cluster.running(i); }, absl::Minutes(10)));
      cluster.node(i).disk().Remove("/data/" + ToString(partition), /*recursively=*/true).IgnoreError();
    }
    DOHLE_RETURN_IF_ERROR(Await("reading the bucket", [&] { return ReadBucket(1, &held_end); }));
    object_store::SimBucketFaults& store = cluster.bucket()->faults();
    if (random.Chance(0.5)) store.outage = absl::UnavailableError("outage");
    if (random.Chance(0.3)) store.corrupt_read = store.error = 0.2;
    for (size_t i = first; i < cluster.size(); ++i) cluster.Start(i);
    cluster.Retry(
               client.executor(), [&] { return Write(); }, absl::Seconds(random.Between(1, 20)))
        .IgnoreError();
    faults.SetStoreFaults(false);
    return violation;
  }

  Status Check() {
    DOHLE_RETURN_IF_ERROR(Await("a write after the loss", [&] { return Write(); }));
    DOHLE_RETURN_IF_ERROR(Await("recovery from the loss", [&] { return CheckFullIsr(&client); }));
    std::map<int64_t, std::string> served;
    DOHLE_RETURN_IF_ERROR(Await("reading after the loss", [&] { return Read(held_end, &served); }));
    for (const auto& [offset, value] : original) {
      if (offset < held_end && served[offset] != value)
        return DataLossError("the bucket held offset {}, which is not served after the loss", offset);
    }
    RunFor(3000);
    int64_t end = 0;
    DOHLE_RETURN_IF_ERROR(Await("reading the bucket", [&] { return ReadBucket(0, &end); }));
    if (end < held_end) return DataLossError("the bucket has given up the offsets from {} on", end);
    return Await("a deletion", [&] { return Delete(); });
  }

  env::Task<Status> Delete() {
    const bool deleted = co_await DeleteTopic(&client, partition.topic);
    if (deleted) co_return OkStatus();
    const StatusOr<Fetched> fetched = co_await FetchFrom(&client, partition, 0, 0);
    co_return fetched.ok() && fetched->error == 0 ? UnavailableError("the topic still exists") : OkStatus();
  }

  Cluster& cluster;
  Client& client;
  Faults& faults;
  Xoshiro& random;
  const TopicPartition partition{fmt::format("doomed-{}", random.Below(1'000'000)), PartitionIndex(0)};
  archive::PartitionId id;
  int64_t values = 0;
  int64_t written_end = 0;
  int64_t held_end = 0;  // The end of the records that the bucket held at the time of the loss.
  std::map<int64_t, std::string> original;
  Status violation;
};

}  // namespace

Status LoseAllReplicas(Cluster& cluster, Client& client, Faults& faults, Xoshiro& random, bool tiered) {
  faults.SetStoreFaults(false);
  // The metadata shows the effects of a restart only once the node has registered again.
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (!cluster.RunUntil([&] { return cluster.serving(i) && !cluster.stopping(i); }, kLossStepLimit))
      return UnavailableError("node {} does not start", i);
  }
  DiskLoss loss{cluster, client, faults, random};
  NewTopic topic{.name = loss.partition.topic,
                 .configs = {{"remote.storage.enable", tiered ? "true" : "false"}}};
  // The clusters that flush have other topics with too few replicas for the loss of a disk.
  const bool one_disk =
      cluster.replaceable(cluster.size() - 1) && !cluster.options().flush_every_message && random.Chance(0.5);
  if (one_disk) topic.replicas = {static_cast<int32_t>(cluster.size())};
  DOHLE_RETURN_IF_ERROR(loss.Fill(std::move(topic)));
  DOHLE_RETURN_IF_ERROR(loss.Destroy(one_disk));
  return loss.Check();
}

}  // namespace dohle::sim
