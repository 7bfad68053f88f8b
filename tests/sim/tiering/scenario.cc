#include "tests/sim/tiering/scenario.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <optional>
#include <set>
#include <utility>

#include "broker/archive/catalog/log_change.h"
#include "tests/sim/admin.h"
#include "tests/sim/archive.h"
#include "tests/sim/checkers.h"
#include "tests/sim/disk_loss.h"
#include "tests/sim/faults.h"
#include "tests/sim/reassigner.h"
#include "tests/sim/replicas.h"
#include "tests/sim/tiering/administrator.h"
#include "tests/sim/tiering/reader.h"
#include "tests/sim/transactions/scenario.h"

namespace dohle::sim {
namespace tiering {
namespace {

const absl::Duration kRecoveredWithin = absl::Minutes(3);
constexpr int kRounds = 2;
constexpr size_t kLocalRetentionBytes = 2000;

ClusterOptions WithObjectStorage(ClusterOptions options, Xoshiro random) {
  const auto either = [&random](const char* one, const char* other) {
    return random.Chance(0.5) ? one : other;
  };
  options.object_storage = true;
  options.properties.insert(
      {{"dohle.object.storage.tier.by.default", "true"},
       {"dohle.object.storage.segment.bytes", either("1024", "2048")},
       {"dohle.object.storage.delete.delay.ms", either("2000", "30000")},
       {"log.local.retention.bytes", std::to_string(random.Chance(0.5) ? 1 : kLocalRetentionBytes)},
       {"log.local.retention.ms", either("-2", "60000")},
       {"remote.log.manager.task.interval.ms", either("3000", "30000")},
       {"follower.fetch.last.tiered.offset.enable", either("true", "false")}});
  return options;
}

// Periodic work causes most of the cost of a simulated hour, so these clusters do little of it.
ClusterOptions CheapCluster(ClusterOptions options, Xoshiro& random) {
  options.controllers = options.nodes > 3 || random.Chance(0.5) ? 3 : 1;
  options.flush_every_message = options.nodes == 1;
  options.long_idle_intervals = true;
  options.roll_ms = 600'000;
  options.snapshot_bytes = 20'000;
  options.properties.insert({{"log.retention.check.interval.ms", "15000"},
                             {"log.flush.offset.checkpoint.interval.ms", "30000"},
                             {"metadata.max.idle.interval.ms", "30000"},
                             {"unclean.leader.election.interval.ms", "10000"},
                             {"log.message.timestamp.after.max.ms", "86400000"}});
  return options;
}

FaultOptions TieringFaults(const Cluster& cluster, Xoshiro& random) {
  using env::DiskOp;
  FaultOptions options;
  options.power_cuts = random.Chance(0.6);
  options.power_victim = random.Chance(0.5) ? cluster.size() - 1 : random.Below(cluster.size());
  options.replacement = options.power_cuts && cluster.replaceable(options.power_victim);
  options.misdirected_writes = false;
  options.disk_targets = {{"/data/*ed-0/*.log", DiskOp::kAny},  {"/data/kept-0/*", DiskOp::kAny},
                          {"/data/recalled-0/*", DiskOp::kAny}, {"/data/*-checkpoint*", DiskOp::kAny},
                          {"/data/*.snapshot*", DiskOp::kAny},  {"/data/*", DiskOp::kSync}};
  return options;
}

env::Task<Status> AlterKept(Client* client, std::map<std::string, std::string> configs, int* attempts) {
  ++*attempts;
  const bool altered = co_await AlterTopic(client, kKept, std::move(configs));
  co_return altered ? OkStatus() : UnavailableError("the settings were not changed");
}

env::Task<Status> CreateLargeTopic(Client* client, std::string name) {
  const NewTopic topic{.name = std::move(name), .partitions = 60};
  const StatusOr<Uuid> created = co_await CreateTopic(client, topic);
  co_return absl::IsAlreadyExists(created.status()) ? OkStatus() : created.status();
}

class TieringRun {
 public:
  TieringRun(uint64_t seed, ClusterOptions options)
      : world_(seed),
        cluster_(world_, CheapCluster(std::move(options), world_.random())),
        client_node_(world_.AddNode("client")),
        workload_{cluster_, client_node_.env()},
        faults_(world_, cluster_, workload_.history, workload_.control, {"client"},
                TieringFaults(cluster_, world_.random())),
        client_(workload_.env, cluster_.endpoints(), "inspector"),
        reader_(workload_) {
    cluster_.SetWatch([this] { SampleClocks(); });
  }
  // The clients' coroutines refer to members of this object, so they must be destroyed first.
  ~TieringRun() { client_node_.Crash(env::SimNode::CrashKind::kPower); }

  RunResult Execute(QuietPeriods quiet);

 private:
  Status RunPhases(QuietPeriods quiet);
  void StartClients();
  void RunFaults();
  Status RunOutage();
  Status RunUncleanElections();
  Status RunStranger();
  Status RunObjectDamage();
  Status RunLateDeletion();
  Status ReplaceAllReplicas();
  Status SetLocalRetention(const std::string& bytes, const std::string& ms);
  Status Verify();
  void SampleClocks();
  void CountBootstraps();
  env::Task<Status> CheckProgress(std::set<std::string> topics, MonotonicTime since);
  env::Task<Status> CheckUploads();
  Status Await(std::string_view what, const std::function<env::Task<Status>()>& attempt);
  Status AwaitFullIsr(std::string_view what);
  void RunFor(int64_t min_s, int64_t max_s) {
    cluster_.RunUntil([] { return false; }, absl::Seconds(world_.random().Between(min_s, max_s)));
  }

  env::SimWorld world_;
  Cluster cluster_;
  env::SimNode& client_node_;
  Workload workload_;
  Faults faults_;
  Client client_;
  Reader reader_;
  History unchecked_;
  std::set<std::pair<size_t, int>> kept_disks_;  // The nodes with kKept, and how many disks each had lost.
  std::deque<Producer> producers_;
  std::deque<Control> reassigner_controls_;
  std::deque<Reassigner> reassigners_;
  std::optional<Cluster> stranger_;
  std::optional<Client> stranger_client_;
};

void TieringRun::SampleClocks() {
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (cluster_.running(i))
      workload_.latest_clock_ms =
          std::max(workload_.latest_clock_ms, cluster_.node(i).env().clock.WallTimeMs());
  }
}

Status TieringRun::Await(std::string_view what, const std::function<env::Task<Status>()>& attempt) {
  const Status status = cluster_.Retry(client_.executor(), attempt, kRecoveredWithin);
  return status.ok() ? status : UnavailableError("{} did not succeed: {}", what, Message(status));
}

Status TieringRun::AwaitFullIsr(std::string_view what) {
  // The metadata shows the effects of a restart only once the node has registered again.
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (!cluster_.RunUntil([&] { return cluster_.serving(i) && !cluster_.stopping(i); }, kRecoveredWithin))
      return UnavailableError("{} did not succeed: node {} does not start", what, i);
  }
  RunFor(1, 1);
  DOHLE_RETURN_IF_ERROR(Await(what, [this] { return CheckFullIsr(&client_); }));
  CountBootstraps();
  return OkStatus();
}

// Once no replica of kKept has its first record, a new one cannot simply copy the log.
void TieringRun::CountBootstraps() {
  std::set<std::pair<size_t, int>> disks;
  for (const auto& [node, start] : LocalStarts(cluster_, PartitionOf(kKept))) {
    if (start == 0) return;
    disks.emplace(node, cluster_.disks_lost(node));
  }
  for (const auto& disk : disks)
    workload_.counts.bootstraps += !kept_disks_.empty() && !kept_disks_.contains(disk);
  kept_disks_ = std::move(disks);
}

env::Task<Status> TieringRun::CheckProgress(std::set<std::string> topics, MonotonicTime since) {
  for (const SentBatch& batch : workload_.history.batches()) {
    if (batch.base_offset && batch.acknowledged_at > since) topics.erase(batch.partition.topic);
  }
  co_return topics.empty() ? OkStatus() : UnavailableError("{} acknowledges nothing", *topics.begin());
}

env::Task<Status> TieringRun::CheckUploads() {
  for (const char* topic : kCheckedTopics) {
    const std::vector<ReplicaLog> logs = ReadReplicas(cluster_, PartitionOf(topic));
    // The leader's active segment stays local, and it is large if it grew while nothing was uploaded.
    int64_t closed_end = INT64_MAX;
    for (const ReplicaLog& log : logs)
      closed_end = std::min(closed_end, log.segments.empty() ? 0 : log.segments.rbegin()->first);
    for (const ReplicaLog& log : logs) {
      size_t after_first = 0;
      for (const auto& [base, bytes] : log.segments) after_first += base > log.start_offset ? bytes : 0;
      if (after_first <= kLocalRetentionBytes || std::next(log.segments.begin())->first > closed_end)
        continue;
      if (cluster_.size() > 1) co_await TrimToArchive(&workload_, &client_, topic);
      co_return UnavailableError("{} keeps the offsets {} to {} of {}", log.host, log.start_offset,
                                 log.end_offset(), topic);
    }
  }
  co_return OkStatus();
}

void TieringRun::StartClients() {
  workload_.control.max_pause_ms = 3000;
  const auto produce = [this](const std::string& topic, History& history, bool idempotent) {
    history.SetDurable(topic, idempotent);
    const ProducerOptions options{static_cast<int>(producers_.size()), PartitionOf(topic), idempotent};
    env::Spawn(
        client_.executor(),
        producers_.emplace_back(workload_.env, cluster_.endpoints(), history, workload_.control, options)
            .Run());
  };
  for (const std::string topic : kCheckedTopics) produce(topic, workload_.history, topic != kUnclean);
  produce(kUnclean, workload_.history, /*idempotent=*/false);
  produce(kRecreated, unchecked_, /*idempotent=*/false);
  env::Spawn(client_.executor(), reader_.Run());
  StartAdministrators(&workload_);
}

void TieringRun::RunFaults() {
  ReassignerOptions options{.brokers = static_cast<int32_t>(cluster_.size())};
  for (const char* topic : {kKept, kRecalled, kTrimmed, kSized, kTimed, kToggled})
    options.partitions.push_back(PartitionOf(topic));
  Control& control = reassigner_controls_.emplace_back();
  env::Spawn(client_.executor(),
             reassigners_.emplace_back(workload_.env, cluster_.endpoints(), control, options).Run());
  faults_.Run();
  control.stopping = true;
}

// Neither the producers, nor a clean restart, nor the replacement of a disk may depend on the store. Only a leader that
// was elected uncleanly does, so the cluster first recovers from the faults.
Status TieringRun::RunOutage() {
  DOHLE_RETURN_IF_ERROR(AwaitFullIsr("recovery before an outage"));
  DOHLE_RETURN_IF_ERROR(Await("producing before an outage", [this, since = world_.now()] {
    return CheckProgress({kCheckedTopics.begin(), kCheckedTopics.end()}, since);
  }));
  faults_.Note("no node reaches the store");
  for (size_t i = 0; i < cluster_.size(); ++i)
    cluster_.bucket()->faults().unreachable.insert(cluster_.host(i));
  cluster_.RestartCleanly(world_.random().Below(cluster_.size()), absl::Seconds(1));
  DOHLE_RETURN_IF_ERROR(AwaitFullIsr("recovery without the store"));
  if (const size_t last = cluster_.size() - 1; cluster_.replaceable(last)) {
    faults_.Note("the last node loses its disk");
    cluster_.Crash(last, env::SimNode::CrashKind::kPower);
    cluster_.ScheduleDiskReplacement(last);
    cluster_.Start(last);
    DOHLE_RETURN_IF_ERROR(AwaitFullIsr("replacing a disk without the store"));
  }
  RunFor(0, 20);
  return Await("producing without the store", [this, since = world_.now()] {
    return CheckProgress({kCheckedTopics.begin(), kCheckedTopics.end()}, since);
  });
}

// The two replicas of kUnclean run in turns, so that each leader lacks records that the other has uploaded.
Status TieringRun::RunUncleanElections() {
  const auto stop = [this](size_t node) {
    faults_.Note(fmt::format("node {} stops for an unclean election", node));
    cluster_.RestartCleanly(node, absl::Hours(1));
    DOHLE_CHECK(cluster_.RunUntil([&] { return !cluster_.running(node); }, absl::Minutes(10)));
  };
  size_t down = cluster_.size() - 1;
  size_t up = down - 1;
  if (world_.random().Chance(0.5)) std::swap(up, down);
  stop(down);
  for (int64_t turns = world_.random().Between(1, 3); turns > 0; --turns) {
    RunFor(2, 40);
    stop(up);
    workload_.history.PowerCut(world_.now());
    cluster_.Start(down);
    std::swap(up, down);
    DOHLE_RETURN_IF_ERROR(Await("an unclean election",
                                [this, since = world_.now()] { return CheckProgress({kUnclean}, since); }));
  }
  RunFor(0, 20);
  cluster_.Start(down);
  return AwaitFullIsr("recovery from an unclean election");
}

// An empty cluster with the same id and settings outgrows the epoch and the metadata of this one. If it took the
// archive over, the uploads would stop and the remote records would be deleted.
Status TieringRun::RunStranger() {
  faults_.Note("an empty cluster with the same id uses the bucket");
  ClusterOptions options = cluster_.options();
  options.name = "stranger";
  options.nodes = options.controllers = 1;
  options.bucket =
      std::shared_ptr<object_store::SimBucket>(cluster_.bucket(), [](object_store::SimBucket*) {});
  Cluster& stranger = stranger_.emplace(world_, options);
  Client& client = stranger_client_.emplace(workload_.env, stranger.endpoints(), "stranger");
  for (int start = 0; start < 5; ++start) {
    stranger.Start(0);
    const auto create = [&] { return CreateLargeTopic(&client, fmt::format("unrelated-{}", start)); };
    DOHLE_RETURN_IF_ERROR(stranger.Retry(client.executor(), create, kRecoveredWithin));
    RunFor(1, 2);
    stranger.Crash(0, env::SimNode::CrashKind::kProcess);
  }
  return OkStatus();
}

Status TieringRun::SetLocalRetention(const std::string& bytes, const std::string& ms) {
  const std::map<std::string, std::string> configs{{"local.retention.bytes", bytes},
                                                   {"local.retention.ms", ms}};
  int attempts = 0;
  DOHLE_RETURN_IF_ERROR(
      Await("changing the local retention", [&] { return AlterKept(&client_, configs, &attempts); }));
  // A broker can forward a failed request for more than a minute.
  RunFor(attempts > 1 ? 70 : 2, attempts > 1 ? 70 : 2);
  return OkStatus();
}

// Moves kKept so that none of its replicas stays.
Status TieringRun::ReplaceAllReplicas() {
  faults_.Note("all replicas of kept are replaced");
  for (const std::vector<int32_t>& brokers : {std::vector{1}, std::vector{2}, std::vector{1, 2, 3}}) {
    DOHLE_RETURN_IF_ERROR(
        Await("a move", [&] { return MoveReplicas(&client_, PartitionOf(kKept), brokers); }));
    // The brokers that respond may still lack the metadata of this move.
    RunFor(1, 1);
  }
  return OkStatus();
}

// Chunks of kKept are damaged while the replicas still have their records. The local retention then expires at a
// random moment, before or after the controller has noticed the damage. The final read needs all these records.
Status TieringRun::RunObjectDamage() {
  faults_.SetStoreFaults(false);
  DOHLE_RETURN_IF_ERROR(SetLocalRetention("100000000", "86400000"));
  DOHLE_RETURN_IF_ERROR(AwaitFullIsr("keeping local copies"));
  int64_t local_from = 0;
  for (const ReplicaLog& log : ReadReplicas(cluster_, PartitionOf(kKept)))
    local_from = std::max(local_from, log.end_offset());
  std::map<std::string, int64_t> chunks;  // The base offset of each key.
  for (int waits = 0; chunks.size() < 2 && waits < 30; ++waits) {
    RunFor(5, 5);
    chunks.clear();
    for (const auto& [key, content] : cluster_.bucket()->objects()) {
      const std::optional<archive::ChunkName> name = archive::ParseChunkKey(key);
      if (name && name->partition.topic_id == workload_.topic_ids[kKept] &&
          name->base_offset.value() >= local_from)
        chunks[key] = name->base_offset.value();
    }
  }
  int64_t last_damaged = -1;
  for (const auto& [key, base_offset] : chunks) {
    if (last_damaged >= 0 && world_.random().Chance(0.5)) continue;
    const size_t position = world_.random().Below(cluster_.bucket()->objects().at(key).size());
    faults_.Note(fmt::format("{} {}", key, DamageObject(*cluster_.bucket(), key, position, world_.random())));
    last_damaged = std::max(last_damaged, base_offset);
    ++workload_.counts.damaged_chunks;
  }
  faults_.SetStoreFaults(world_.random().Chance(0.5));
  if (cluster_.size() > 2 && world_.random().Chance(0.6)) DOHLE_RETURN_IF_ERROR(ReplaceAllReplicas());
  if (world_.random().Chance(0.5))
    cluster_.RestartCleanly(world_.random().Below(cluster_.size()), absl::Seconds(2));
  RunFor(0, world_.random().Chance(0.5) ? 0 : 30);
  const server::ConfigMap& usual = cluster_.options().properties;
  DOHLE_RETURN_IF_ERROR(
      SetLocalRetention(usual.at("log.local.retention.bytes"), usual.at("log.local.retention.ms")));
  RunFor(0, 20);
  faults_.SetStoreFaults(false);
  DOHLE_RETURN_IF_ERROR(AwaitFullIsr("recovery from the damage"));
  // Later faults may destroy any local copy, so they wait for the repair.
  for (int waits = 0; waits < 120; ++waits) {
    const std::map<size_t, int64_t> starts = LocalStarts(cluster_, PartitionOf(kKept));
    if (std::ranges::all_of(starts, [&](const auto& entry) { return entry.second > last_damaged; }))
      return OkStatus();
    RunFor(5, 5);
  }
  return UnavailableError("the damaged chunk at offset {} is not replaced", last_damaged);
}

// The responses to the uploads of kKept are lost until the collector tries to delete such an orphan. That deletion
// takes effect only after the replicas have had time to verify the chunk and to drop their copies.
Status TieringRun::RunLateDeletion() {
  using object_store::SimOperation;
  using object_store::SimOutcome;
  faults_.SetStoreFaults(false);
  faults_.Note("the store deletes an orphan of kept long after the request");
  const std::string prefix =
      fmt::format("{}{}/", archive::kChunkPrefix, ToString(workload_.topic_ids[kKept]));
  std::set<std::string> orphans;
  std::string deleted;
  object_store::SimBucketFaults& store = cluster_.bucket()->faults();
  store.timeout = absl::Seconds(1);
  store.max_lateness = absl::Seconds(60);
  store.decide = [&](SimOperation operation, const std::string& key) -> std::optional<SimOutcome> {
    if (operation == SimOperation::kCreate && key.starts_with(prefix) && deleted.empty()) {
      orphans.insert(key);
      return SimOutcome::kLostResponse;
    }
    if (operation != SimOperation::kDelete || !orphans.contains(key)) return std::nullopt;
    return std::exchange(deleted, key).empty() ? SimOutcome::kLate : SimOutcome::kError;
  };
  if (cluster_.RunUntil([&] { return !deleted.empty(); }, absl::Seconds(90))) RunFor(15, 20);
  faults_.SetStoreFaults(false);
  return AwaitFullIsr("recovery from a late deletion");
}

Status TieringRun::Verify() {
  faults_.SetStoreFaults(false);
  workload_.control.stopping = true;
  if (!cluster_.RunUntil([this] { return workload_.control.running == 0; }, 2 * kRecoveredWithin))
    return UnavailableError("a recall or another client did not finish");
  // A restart would hide uploads that are stuck, so it follows this check. It empties the caches.
  DOHLE_RETURN_IF_ERROR(Await("uploading", [this] { return CheckUploads(); }));
  faults_.Note("the last crash");
  faults_.CrashAndRestart();
  DOHLE_RETURN_IF_ERROR(AwaitFullIsr("the last restart"));
  DOHLE_RETURN_IF_ERROR(AwaitCleanBucket(cluster_, client_));
  for (const char* topic : kCheckedTopics)
    DOHLE_RETURN_IF_ERROR(Await("the final read", [&] { return reader_.RecordFinalLog(topic); }));
  return OkStatus();
}

Status TieringRun::RunPhases(QuietPeriods quiet) {
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.Start(i);
  DOHLE_RETURN_IF_ERROR(Await("creating the topics", [this] { return CreateTopics(&workload_, &client_); }));
  StartClients();
  RunFor(0, 20);
  if (world_.random().Chance(0.2)) DOHLE_RETURN_IF_ERROR(RunStranger());
  for (int round = 0; round < kRounds; ++round) {
    RunFaults();
    if (world_.random().Chance(0.4)) DOHLE_RETURN_IF_ERROR(RunOutage());
    if (world_.random().Chance(0.4))
      DOHLE_RETURN_IF_ERROR(LoseAllReplicas(cluster_, client_, faults_, world_.random(), /*tiered=*/true));
    faults_.SetStoreFaults(true);
    DOHLE_RETURN_IF_ERROR(AwaitFullIsr("recovery from the faults"));
    // The faults may have caused unclean elections, which excuse the same losses as a power cut.
    workload_.history.PowerCut(world_.now());
    if (cluster_.size() > 2 && world_.random().Chance(0.5)) DOHLE_RETURN_IF_ERROR(RunUncleanElections());
    if (world_.random().Chance(0.5)) {
      DOHLE_RETURN_IF_ERROR(RunObjectDamage());
      faults_.SetStoreFaults(true);
    }
    if (world_.random().Chance(0.3)) {
      DOHLE_RETURN_IF_ERROR(RunLateDeletion());
      faults_.SetStoreFaults(true);
    }
    RunFor(0, 20);
    if (quiet == QuietPeriods::kNever) continue;
    faults_.Note("the clients are mostly idle");
    workload_.control.quiet = true;
    // Pings cause most of the work of an idle cluster.
    RunFor(0, cluster_.options().without_pings.empty() && cluster_.size() > 1 ? 120 : 2400);
    workload_.control.quiet = false;
  }
  return Verify();
}

RunResult TieringRun::Execute(QuietPeriods quiet) {
  History& history = workload_.history;
  if (const Status status = RunPhases(quiet); !status.ok()) history.Violation(std::string(Message(status)));
  RunResult result{.violations = history.violations(),
                   .trace = world_.trace(),
                   .faults = faults_.log(),
                   .simulated = world_.now().since_origin(),
                   .tiering = workload_.counts};
  for (const auto check : {&CheckRecords, &CheckAcknowledged, &CheckReads})
    check(history, &result.violations);
  result.violations.resize(std::min<size_t>(result.violations.size(), 20));
  result.tiering.chunk_reads = faults_.chunk_reads();
  result.summary =
      fmt::format("{} controllers; {} batches sent; {} requests to the store", cluster_.controllers(),
                  history.batches().size(), cluster_.bucket()->counts().total());
  for (const auto& [name, value] : cluster_.options().properties)
    result.summary += fmt::format("; {}={}", name, value);
  return result;
}

}  // namespace
}  // namespace tiering

RunResult RunTieringSeed(uint64_t seed, ClusterOptions options, QuietPeriods quiet) {
  options = tiering::WithObjectStorage(std::move(options), Xoshiro(~seed));
  switch (seed % kTieredSeedCycle) {
    case kTieredTransactionsSeed:
      return RunTransactionSeed(seed, std::move(options), QuietPeriods::kNever);
    case kTieredReplicationSeed:
      return RunSeed(seed, std::move(options), QuietPeriods::kNever);
    default:
      return tiering::TieringRun(seed, WithPingsForMostSeeds(std::move(options), seed)).Execute(quiet);
  }
}

}  // namespace dohle::sim
