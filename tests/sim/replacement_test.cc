// Checks that a durable copy is given up only when its replacement is durable. Each run makes the records of
// a partition durable, replaces the replicas that hold them, and cuts the power of all nodes at that moment.
// The seed chooses the replicas, the load during the replacement, and a crash that interrupts the copy.
//
// DOHLE_SEED selects one seed, and DOHLE_SIM_LOG=1 prints the brokers' logs.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "lib/base/log.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/kafka/messages/alter_partition_reassignments_request.h"
#include "lib/kafka/messages/alter_partition_reassignments_response.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"
#include "lib/kafka/messages/produce_response.h"
#include "tests/sim/admin.h"
#include "tests/sim/cluster.h"
#include "tests/sim/consumer.h"
#include "tests/support/test_scale.h"

namespace dohle::sim {
namespace {

using Brokers = std::vector<int32_t>;
using CrashKind = env::SimNode::CrashKind;
using Values = std::map<int64_t, std::string>;  // The values of records by their offset.

constexpr absl::Duration kStepLimit = absl::Seconds(90);

// Runs one controller that holds no replica, and the brokers 2 and up.
class ReplacementRun {
 public:
  ReplacementRun(uint64_t seed, int brokers) : world_(seed), cluster_(world_, Options(brokers)) {}
  ~ReplacementRun() { node_.Crash(CrashKind::kPower); }

  // Moves the partition from the brokers `from` to the brokers `to`.
  Status Reassign(const Brokers& from, const Brokers& to) {
    DOHLE_RETURN_IF_ERROR(Prepare(from));
    DOHLE_RETURN_IF_ERROR(Retry([&] { return RequestReassignment(to); }));
    MaybeCrash(to.front());
    DOHLE_RETURN_IF_ERROR(AwaitInSync(to));
    return CutPowerAndCheck();
  }

  // Removes all replicas except for those in `to`, while only the others have synced their logs.
  Status Reduce(const Brokers& from, const Brokers& to) {
    DOHLE_RETURN_IF_ERROR(Prepare(from, /*unsynced=*/to));
    DOHLE_RETURN_IF_ERROR(Retry([&] { return RequestReassignment(to); }));
    DOHLE_RETURN_IF_ERROR(AwaitInSync(to));
    return CutPowerAndCheck();
  }

  // Empties the disks of `replicas` in turn, each as soon as the previous broker is in sync again.
  Status ReplaceDisks(const Brokers& replicas) {
    DOHLE_RETURN_IF_ERROR(Prepare(replicas));
    for (const int32_t id : replicas) {
      cluster_.Crash(IndexOf(id), CrashKind::kPower);
      cluster_.ScheduleDiskReplacement(IndexOf(id));
      if (id == replicas.back()) break;
      Brokers others = replicas;
      std::erase(others, id);
      DOHLE_RETURN_IF_ERROR(AwaitInSync(others));
      cluster_.Start(IndexOf(id));
      MaybeCrash(id);
      DOHLE_RETURN_IF_ERROR(AwaitInSync(replicas));
    }
    return CutPowerAndCheck();
  }

 private:
  ClusterOptions Options(int brokers) {
    ClusterOptions options{.nodes = brokers + 1, .controllers = 1};
    options.small_fetches = world_.random().Chance(0.5);
    options.roll_ms = 3'600'000;  // A roll would sync the log.
    options.properties["min.insync.replicas"] = "1";
    return options;
  }
  static size_t IndexOf(int32_t id) { return static_cast<size_t>(id - 1); }
  Status Retry(const std::function<env::Task<Status>()>& attempt) {
    return cluster_.Retry(client_.executor(), attempt, kStepLimit);
  }

  env::Task<Status> Create(Brokers replicas) {
    const NewTopic topic{.name = partition_.topic, .replicas = std::move(replicas)};
    const StatusOr<Uuid> created = co_await CreateTopic(&client_, topic);
    co_return absl::IsAlreadyExists(created.status()) ? OkStatus() : created.status();
  }

  env::Task<Status> Write(Values* acknowledged) {
    const std::string value = fmt::format("order {}", ++writes_);
    const kafka::BatchOptions options;
    kafka::RecordBatchBuilder builder(options);
    builder.Append(client_.wall_ms(), std::nullopt, value);
    const RequestTarget leader = RequestTarget::LeaderOf(partition_);
    kafka::ProduceRequest request = ProduceRequestOf(partition_, builder);
    const auto response = co_await writer_.Call<kafka::ProduceResponse>(leader, std::move(request), 12);
    if (!response.ok()) co_return response.status();
    const auto& result = response->message.responses.at(0).partition_responses.at(0);
    if (result.error_code != 0) {
      writer_.Forget(leader);
      co_return UnavailableError("Produce failed with the error {}", result.error_code);
    }
    (*acknowledged)[result.base_offset] = value;
    co_return OkStatus();
  }

  env::Task<void> KeepWriting() {
    for (Values newest; !power_was_cut_;) {
      (void)co_await Write(&newest);
      co_await env::Sleep(absl::Milliseconds(20));
    }
  }

  // Writes records and makes them durable, as the passing of time would.
  Status Prepare(const Brokers& replicas, const Brokers& unsynced = {}) {
    for (size_t i = 0; i < cluster_.size(); ++i) cluster_.Start(i);
    DOHLE_RETURN_IF_ERROR(Retry([&] { return Create(replicas); }));
    DOHLE_RETURN_IF_ERROR(AwaitInSync(replicas));
    for (int i = 0; i < 40; ++i) DOHLE_RETURN_IF_ERROR(Retry([this] { return Write(&durable_); }));
    for (size_t i = 0; i < cluster_.size(); ++i) {
      if (std::ranges::count(unsynced, i, &IndexOf) == 0) cluster_.node(i).disk().SyncAll();
    }
    if (world_.random().Chance(0.5)) env::Spawn(client_.executor(), KeepWriting());
    return OkStatus();
  }

  // Sometimes kills the process of a broker while it copies, which leaves unsynced records in its page cache.
  void MaybeCrash(int32_t id) {
    if (!world_.random().Chance(0.4)) return;
    world_.RunFor(absl::Milliseconds(world_.random().Between(1, 60)));
    cluster_.Crash(IndexOf(id), CrashKind::kProcess);
    cluster_.Start(IndexOf(id));
  }

  env::Task<Status> RequestReassignment(Brokers to) {
    kafka::AlterPartitionReassignmentsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = kafka::Text::Copy(partition_.topic);
    topic.partitions.emplace_back().replicas = std::move(to);
    const auto response = co_await client_.Call<kafka::AlterPartitionReassignmentsResponse>(
        RequestTarget::Any(), std::move(request), 0);
    if (!response.ok()) co_return response.status();
    const auto& topics = response->message.responses;
    if (!topics.empty() && topics[0].partitions.at(0).error_code == 0) co_return OkStatus();
    co_return UnavailableError("the reassignment was refused");
  }

  env::Task<bool> PollUntilInSync(Brokers wanted) {
    for (;;) {
      kafka::MetadataRequest request;
      request.topics.reset();
      const auto response =
          co_await client_.Call<kafka::MetadataResponse>(RequestTarget::Any(), std::move(request), 12);
      if (response.ok() && !response->message.topics.empty() &&
          std::ranges::is_permutation(response->message.topics[0].partitions.at(0).isr_nodes, wanted))
        co_return true;
      co_await env::Sleep(absl::Milliseconds(10));
    }
  }

  // Returns as soon as the ISR consists of `wanted`.
  Status AwaitInSync(const Brokers& wanted) {
    const auto in_sync = env::Begin(client_.executor(), PollUntilInSync(wanted));
    if (cluster_.RunUntil([&] { return in_sync->has_value(); }, kStepLimit)) return OkStatus();
    return UnavailableError("the ISR does not become {}", fmt::join(wanted, ", "));
  }

  env::Task<Status> Read(Values* served) {
    for (int64_t offset = 0;;) {
      const StatusOr<Fetched> fetched = co_await FetchFrom(&client_, partition_, offset, 0);
      if (!fetched.ok()) co_return fetched.status();
      if (fetched->error != 0) co_return UnavailableError("Fetch failed with the error {}", fetched->error);
      if (fetched->records.empty()) co_return OkStatus();
      for (const ReadRecord& record : fetched->records) (*served)[record.offset] = record.value;
      offset = fetched->next_offset;
    }
  }

  Status CutPowerAndCheck() {
    power_was_cut_ = true;
    for (size_t i = 0; i < cluster_.size(); ++i) {
      if (cluster_.running(i)) cluster_.Crash(i, CrashKind::kPower);
    }
    for (size_t i = 0; i < cluster_.size(); ++i) cluster_.Start(i);
    // The acknowledgement of a new record shows that the high watermark has passed the older ones.
    Values served;
    DOHLE_RETURN_IF_ERROR(Retry([&] { return Write(&served); }));
    DOHLE_RETURN_IF_ERROR(Retry([&] {
      client_.Forget(RequestTarget::LeaderOf(partition_));
      return Read(&served);
    }));
    for (const auto& [offset, value] : durable_) {
      if (served[offset] != value)
        return DataLossError("'{}' at offset {} had been durable, but is lost", value, offset);
    }
    return OkStatus();
  }

  env::SimWorld world_;
  Cluster cluster_;
  env::SimNode& node_ = world_.AddNode("client");
  // The address is listed twice, because a client with one address regards that broker as every leader.
  const std::vector<env::Endpoint> bootstrap_ = std::vector<env::Endpoint>(2, cluster_.endpoints().front());
  Client client_{node_.env(), bootstrap_, "administrator"};
  Client writer_{node_.env(), bootstrap_, "writer"};
  const TopicPartition partition_{"orders", PartitionIndex(0)};
  Values durable_;
  int writes_ = 0;
  bool power_was_cut_ = false;
};

void ForEachSeed(const std::function<Status(uint64_t seed)>& run) {
  log::LogToStderr();
  log::SetLevel(NumberFromEnvironment("DOHLE_SIM_LOG") ? log::Level::kInfo : log::Level::kError);
  for (const uint64_t seed : SimulationSeeds(6, 60)) {
    const Status status = run(seed);
    EXPECT_TRUE(status.ok()) << Message(status) << ". Repeat the run with DOHLE_SEED=" << seed;
  }
}

TEST(ReplacementTest, PowerCutAfterMovingTheOnlyReplica) {
  ForEachSeed([](uint64_t seed) { return ReplacementRun(seed, 2).Reassign({2}, {3}); });
}

TEST(ReplacementTest, PowerCutAfterMovingThreeReplicas) {
  ForEachSeed([](uint64_t seed) { return ReplacementRun(seed, 6).Reassign({2, 3, 4}, {5, 6, 7}); });
}

TEST(ReplacementTest, PowerCutAfterRemovingReplicas) {
  ForEachSeed([](uint64_t seed) {
    return ReplacementRun(seed, 3).Reduce({2, 3, 4}, seed % 2 == 0 ? Brokers{2} : Brokers{3, 4});
  });
}

TEST(ReplacementTest, PowerCutWhileTheLastDiskIsReplaced) {
  ForEachSeed([](uint64_t seed) {
    return ReplacementRun(seed, 3).ReplaceDisks(seed % 2 == 0 ? Brokers{2, 3} : Brokers{2, 3, 4});
  });
}

}  // namespace
}  // namespace dohle::sim
