#include "tests/sim/damage/stopped_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <utility>

#include "lib/env/sim/run_in_world.h"
#include "tests/sim/admin.h"
#include "tests/sim/damage/requests.h"
#include "tests/sim/transactions/inspector.h"

namespace dohle::sim {
namespace {

using CrashKind = env::SimNode::CrashKind;

ClusterOptions DrawClusterOptions(Xoshiro& random) {
  ClusterOptions options;
  options.nodes = kDamageNodes;
  options.auto_format = true;
  options.restart_delay = absl::Seconds(5);
  options.dynamic_quorum = random.Chance(0.5);
  options.flush_every_message = random.Chance(0.3);
  options.snapshot_bytes = random.Chance(0.5) ? 2000 : 20'000'000;
  options.roll_ms = 3'600'000;
  if (random.Chance(0.2)) options.without_pings = {0, 1, 2};
  server::ConfigMap& properties = options.properties;
  properties["min.insync.replicas"] = random.Chance(0.3) ? "1" : "2";
  properties["metadata.max.idle.interval.ms"] = "5000";
  properties["offsets.topic.num.partitions"] = "1";
  properties["transaction.state.log.num.partitions"] = "1";
  properties["transaction.abort.timed.out.transaction.cleanup.interval.ms"] = "1000";
  properties["log.index.interval.bytes"] = "150";
  properties["log.cleaner.backoff.ms"] = "2000";
  properties["log.cleaner.min.cleanable.ratio"] = "0.1";
  properties["log.cleaner.min.compaction.lag.ms"] = "864000000";  // Only kCompactedTopic overrides this.
  if (random.Chance(0.5)) properties["log.flush.start.offset.checkpoint.interval.ms"] = "2000";
  if (options.snapshot_bytes == 2000 && random.Chance(0.5)) {
    properties["internal.metadata.log.segment.bytes"] = "4000";
    properties["metadata.max.retention.bytes"] = "4000";
  }
  return options;
}

// Removes the records that compaction may remove.
void DropCompactable(const TransactionHistory& history, RecordSet* records) {
  std::map<std::string, int64_t> latest;
  for (const StoredRecord& record : *records) latest[record.key] = record.offset;
  std::erase_if(*records, [&](const StoredRecord& record) {
    // Markers stay for delete.retention.ms, which is longer than any run.
    if (record.marker) return false;
    const RecordId id = ParseValue(record.value);
    if (!id.tracked()) return latest[record.key] != record.offset;
    return history.transactions[static_cast<size_t>(id.transaction)].commit != CommitState::kAcknowledged;
  });
}

class WorkloadRun {
 public:
  explicit WorkloadRun(uint64_t seed)
      : world_(seed),
        random_(seed),
        cluster_(world_, DrawClusterOptions(random_)),
        node_(world_.AddNode("client")),
        context_{node_.env(), cluster_.endpoints(), result_.history, control_},
        inspector_(cluster_, context_),
        client_(node_.env(), cluster_.endpoints(), "writer") {
    world_.network().set_partial_io(false);
    for (const bool version2 : {false, true})
      producers_.emplace_back(context_,
                              TransactionalOptions{version2 ? "new" : "old", version2, true, false});
  }
  // The clients' coroutines refer to members of this object, so they must be destroyed first.
  ~WorkloadRun() { node_.Crash(CrashKind::kPower); }

  StatusOr<StoppedCluster> Execute();

 private:
  enum class Ending { kCommit, kAbort, kLeaveOpen };

  env::Task<Status> CreateTopics();
  env::Task<Status> Transact(size_t producer, Ending ending);
  env::Task<Status> WritePlainRecords();
  env::Task<Status> ReadLedger();
  Status WriteRound();
  Status ChangeLeaders();
  void LeaveBehind(size_t node);
  void StopCleanly(const std::vector<size_t>& nodes);
  void StopAll();
  DiskImages CaptureDisks();
  void Idle(int64_t max_ms) {
    cluster_.RunUntil([] { return false; }, absl::Milliseconds(random_.Between(0, max_ms)));
  }
  void Note(std::string_view text) { result_.description += fmt::format(", {}", text); }

  env::SimWorld world_;
  Xoshiro random_;  // The brokers do not affect it, so a seed keeps its meaning when they change.
  Cluster cluster_;
  env::SimNode& node_;
  StoppedCluster result_;
  Control control_;
  const ClientContext context_;
  Inspector inspector_;
  Client client_;
  std::deque<TransactionalProducer> producers_;
  const std::vector<TopicPartition> partitions_ = DataPartitions();
  int64_t deleted_below_ = 0;  // The log start offset of the first partition.
};

env::Task<Status> WorkloadRun::CreateTopics() {
  for (size_t i = 0; i < kDamageNodes; ++i) {
    if (!cluster_.serving(i)) co_return MakeStatus(StatusCode::kUnavailable, "node {} does not start", i + 1);
  }
  std::vector<NewTopic> topics(2);
  topics[0].name = kInputTopic;
  topics[0].partitions = kWorkloadPartitions;
  topics[1].name = kCompactedTopic;
  topics[1].configs["cleanup.policy"] = "compact";
  topics[1].configs["min.compaction.lag.ms"] = "0";
  for (NewTopic& topic : topics) {
    topic.configs["internal.segment.bytes"] = "700";
    const StatusOr<Uuid> created = co_await CreateTopic(&client_, topic);
    if (!created.ok() && !absl::IsAlreadyExists(created.status())) co_return created.status();
  }
  co_return OkStatus();
}

env::Task<Status> WorkloadRun::Transact(size_t index, Ending ending) {
  TransactionalProducer& producer = producers_[index];
  bool succeeded = co_await producer.Begin();
  for (const TopicPartition& partition : partitions_) {
    const std::vector<int64_t> no_sources(1 + context_.env.random.Below(2), -1);
    if (succeeded) succeeded = co_await producer.Send(partition, no_sources);
  }
  const GroupPosition position{partitions_.front(), producer.transaction_number(), -1};
  const std::string no_member;
  if (succeeded) succeeded = co_await producer.SendOffset(no_member, position);
  if (succeeded && ending == Ending::kAbort) succeeded = co_await producer.Abort();
  if (succeeded && ending == Ending::kCommit) {
    succeeded = co_await producer.Commit();
    result_.group_offset = position.offset;
  }
  if (succeeded) co_return OkStatus();
  producer.Abandon();
  co_return MakeStatus(StatusCode::kUnavailable, "a transaction failed with {}",
                       kafka::Name(producer.last_error()));
}

env::Task<Status> WorkloadRun::WritePlainRecords() {
  for (const TopicPartition& partition : partitions_) {
    const std::string key = fmt::format("key {}", context_.env.random.Below(3));
    const StatusOr<StoredRecord> written = co_await WriteRecord(&client_, partition, key);
    if (!written.ok()) co_return written.status();
  }
  co_return OkStatus();
}

env::Task<Status> WorkloadRun::ReadLedger() {
  const std::vector<TopicPartition> partitions = AuditedPartitions();
  for (const TopicPartition& partition : partitions) {
    const int64_t start = partition == partitions_.front() ? deleted_below_ : 0;
    FetchOptions options{.partition = partition, .offset = start, .read_committed = false};
    RecordSet records;
    for (bool more = true; more;) {
      const StatusOr<FetchedEntries> fetched = co_await FetchEntries(&client_, options);
      if (!fetched.ok()) co_return fetched.status();
      records.merge(DecodeRecords(fetched->batches));
      options.offset = fetched->next_offset;
      more = options.offset < fetched->high_watermark;
    }
    if (partition.topic == kCompactedTopic) DropCompactable(result_.history, &records);
    for (const StoredRecord& record : records) {
      if (record.offset >= start) result_.ledger[partition][record] = Copy::kNone;
    }
  }
  co_return OkStatus();
}

Status WorkloadRun::WriteRound() {
  const bool abort_first = random_.Chance(0.5);
  for (const bool abort : {abort_first, !abort_first}) {
    const size_t producer = random_.Below(producers_.size());
    DOHLE_RETURN_IF_ERROR(
        inspector_.Retry([&] { return Transact(producer, abort ? Ending::kAbort : Ending::kCommit); }));
    DOHLE_RETURN_IF_ERROR(inspector_.Retry([&] { return WritePlainRecords(); }));
  }
  return OkStatus();
}

Status WorkloadRun::ChangeLeaders() {
  for (const TopicPartition& partition : AuditedPartitions()) {
    const size_t node = random_.Below(kDamageNodes);
    DOHLE_RETURN_IF_ERROR(inspector_.Retry([&] { return MoveLeaders(&client_, {partition}, node); }));
  }
  return OkStatus();
}

void WorkloadRun::LeaveBehind(size_t node) {
  if (random_.Chance(0.5)) {
    Note(fmt::format("node {} lags after a clean stop", node + 1));
    StopCleanly({node});
    return;
  }
  Note(fmt::format("node {} lags with uncommitted records", node + 1));
  for (size_t other = 1; other < kDamageNodes; ++other)
    world_.network().CutBothWays(cluster_.host(node), cluster_.host((node + other) % kDamageNodes));
  for (size_t i = 0; i < 4 * partitions_.size(); ++i) {
    (void)env::RunInWorld(world_, client_.executor(),
                          WriteRecord(&client_, partitions_[i % partitions_.size()],
                                      fmt::format("unshared {:03}", i), /*acks=*/1));
  }
  cluster_.Crash(node, CrashKind::kProcess);
  world_.network().HealAll();
}

void WorkloadRun::StopCleanly(const std::vector<size_t>& nodes) {
  for (const size_t node : nodes) cluster_.RestartCleanly(node, absl::Hours(24));
  const auto running = [this](size_t node) { return cluster_.running(node); };
  DOHLE_CHECK(cluster_.RunUntil([&] { return std::ranges::none_of(nodes, running); }, absl::Minutes(10)));
}

void WorkloadRun::StopAll() {
  const uint64_t kind = random_.Below(4);
  if (kind == 0) {
    const size_t first = random_.Below(kDamageNodes);
    Note(fmt::format("stopped cleanly in sequence from node {}", first + 1));
    for (size_t i = 0; i < kDamageNodes; ++i) StopCleanly({(first + i) % kDamageNodes});
  } else if (kind == 1) {
    Note("stopped cleanly together");
    StopCleanly({0, 1, 2});
  } else {
    Note(kind == 2 ? "killed" : "power loss");
    result_.written = CaptureDisks();
    if (kind != 2) ++result_.boot_id;
    for (size_t i = 0; i < kDamageNodes; ++i) {
      if (cluster_.running(i)) cluster_.Crash(i, kind == 2 ? CrashKind::kProcess : CrashKind::kPower);
    }
  }
}

DiskImages WorkloadRun::CaptureDisks() {
  DiskImages disks;
  for (size_t i = 0; i < kDamageNodes; ++i) disks.push_back(CaptureDisk(cluster_.node(i).disk()));
  return disks;
}

StatusOr<StoppedCluster> WorkloadRun::Execute() {
  ClusterOptions& options = result_.options = cluster_.options();
  result_.description =
      fmt::format("{} quorum, min.insync.replicas={}", options.dynamic_quorum ? "dynamic" : "static",
                  options.properties["min.insync.replicas"]);
  if (options.flush_every_message) Note("every write is synced");
  if (!options.without_pings.empty()) Note("no pings");
  for (size_t i = 0; i < kDamageNodes; ++i) {
    SetBootId(result_.boot_id, cluster_.node(i).disk());
    cluster_.Start(i);
  }
  DOHLE_RETURN_IF_ERROR(inspector_.Retry([this] { return CreateTopics(); }));
  constexpr int kRounds = 3;
  for (int round = 0; round < kRounds; ++round) {
    DOHLE_RETURN_IF_ERROR(WriteRound());
    if (round == 1 && random_.Chance(0.7)) {
      deleted_below_ = random_.Between(1, 12);
      Note(fmt::format("{} starts at {}", ToString(partitions_.front()), deleted_below_));
      DOHLE_RETURN_IF_ERROR(inspector_.Retry(
          [this] { return DeleteRecordsBelow(&client_, partitions_.front(), deleted_below_); }));
    }
    Idle(2000);
    // The backup of a stopped node contains the evidence of a clean shutdown.
    const bool cold = random_.Chance(0.2);
    if (cold) StopCleanly({0, 1, 2});
    if (cold) Note(fmt::format("stopped for backup {}", round));
    result_.backups.push_back(CaptureDisks());
    for (size_t i = 0; cold && i < kDamageNodes; ++i) cluster_.Start(i);
    if (cold || random_.Chance(0.7)) DOHLE_RETURN_IF_ERROR(ChangeLeaders());
  }
  if (random_.Chance(0.25)) LeaveBehind(random_.Below(kDamageNodes));
  DOHLE_RETURN_IF_ERROR(WriteRound());
  if (random_.Chance(0.3)) {
    Note("a transaction is open");
    const size_t producer = random_.Below(producers_.size());
    DOHLE_RETURN_IF_ERROR(inspector_.Retry([&] { return Transact(producer, Ending::kLeaveOpen); }));
  }
  if (random_.Chance(0.5)) Idle(5000);
  DOHLE_RETURN_IF_ERROR(inspector_.Retry([this] { return ReadLedger(); }));
  StopAll();
  result_.disks = CaptureDisks();
  if (result_.written.empty()) result_.written = result_.disks;
  result_.age = world_.now() - env::MonotonicTime();
  return result_;
}

}  // namespace

StatusOr<StoppedCluster> RunAndStopCluster(uint64_t seed) { return WorkloadRun(seed).Execute(); }

}  // namespace dohle::sim
