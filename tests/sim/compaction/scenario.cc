#include "tests/sim/compaction/scenario.h"

#include <fmt/format.h>

#include <deque>
#include <optional>

#include "tests/sim/admin.h"
#include "tests/sim/compaction/checker.h"
#include "tests/sim/faults.h"
#include "tests/sim/reassigner.h"
#include "tests/sim/replicas.h"
#include "tests/sim/transactions/disruptor.h"
#include "tests/sim/transactions/producer.h"

namespace dohle::sim {
namespace {

constexpr int kKeyWriters = 3;

ClusterOptions CompactionCluster(ClusterOptions options, Xoshiro& random) {
  options.small_fetches = random.Chance(0.4);
  options.long_idle_intervals = true;
  options.roll_ms = 1000;
  options.controllers = 3;
  server::ConfigMap& properties = options.properties;
  properties["transaction.state.log.num.partitions"] = "1";
  properties["transaction.state.log.replication.factor"] = "3";
  properties["transaction.state.log.min.isr"] = "2";
  properties["transaction.abort.timed.out.transaction.cleanup.interval.ms"] = "2000";
  // These settings also apply to the internal topics.
  properties["log.cleaner.backoff.ms"] = "1000";
  properties["log.cleaner.min.cleanable.ratio"] = "0.01";
  properties["log.cleaner.delete.retention.ms"] = "500";
  return options;
}

FaultOptions CompactionFaults(const Cluster& cluster, Xoshiro& random) {
  FaultOptions options;
  options.duration = absl::Seconds(15);
  options.power_cuts = random.Chance(0.5);
  options.power_victim = random.Below(cluster.size());
  options.replacement = options.power_cuts && cluster.replaceable(options.power_victim);
  options.misdirected_writes = false;
  options.disk_targets = {{"/data/compacted-*", env::DiskOp::kWrite},
                          {"/data/compacted-*", env::DiskOp::kRename},
                          {"/data/*", env::DiskOp::kSync}};
  return options;
}

class CompactionRun {
 public:
  CompactionRun(uint64_t seed, ClusterOptions options)
      : world_(seed),
        cluster_(world_, CompactionCluster(std::move(options), world_.random())),
        client_node_(world_.AddNode("client")),
        context_{client_node_.env(), cluster_.endpoints(), history_, control_},
        fault_options_(CompactionFaults(cluster_, world_.random())),
        faults_(world_, cluster_, fault_history_, control_, {"client"}, fault_options_),
        admin_(context_.env, context_.brokers, "administrator") {
    for (const env::Endpoint& broker : context_.brokers)
      node_clients_.emplace_back(context_.env, std::vector{broker}, "inspector");
  }
  // The clients' coroutines refer to members of this object, so they must be destroyed first.
  ~CompactionRun() { client_node_.Crash(env::SimNode::CrashKind::kPower); }

  RunResult Execute();

 private:
  env::Task<Status> TrySetUp();
  env::Task<void> Write(int writer);
  void KeepNodeAway(size_t node);
  env::Task<Status> CheckReplicas(TopicPartition partition);
  env::Task<Status> CheckAllReplicas();
  // Retries `attempt` for a simulated minute, and records a violation unless it succeeds.
  bool Expect(std::string_view otherwise, const std::function<env::Task<Status>()>& attempt);
  void Wait(int64_t min_ms, int64_t max_ms) {
    cluster_.RunUntil([] { return false; }, absl::Milliseconds(world_.random().Between(min_ms, max_ms)));
  }

  env::SimWorld world_;
  Cluster cluster_;
  env::SimNode& client_node_;
  TransactionHistory history_;
  History fault_history_;
  Control control_;
  const ClientContext context_;
  const FaultOptions fault_options_;
  Faults faults_;
  Client admin_;
  std::deque<Client> node_clients_;  // Each one talks to a single broker.
  std::deque<TransactionalProducer> producers_;
  std::optional<Reassigner> reassigner_;
};

env::Task<Status> CompactionRun::TrySetUp() {
  const NewTopic topic{
      .name = kCompactedTopic, .partitions = kWorkloadPartitions, .configs = {{"cleanup.policy", "compact"}}};
  const StatusOr<Uuid> created = co_await CreateTopic(&admin_, topic);
  if (!created.ok() && !absl::IsAlreadyExists(created.status())) co_return created.status();
  const std::vector<RequestTarget> coordinators{RequestTarget::CoordinatorOf(kCopierGroup),
                                                RequestTarget::TransactionCoordinatorOf("any")};
  for (const RequestTarget& coordinator : coordinators)
    DOHLE_CO_RETURN_IF_ERROR((co_await admin_.LookUpCoordinator(coordinator)).status());
  const bool upgraded = co_await SetTransactionVersion(&admin_, 2);
  co_return upgraded ? OkStatus() : UnavailableError("transaction.version cannot be set");
}

env::Task<void> CompactionRun::Write(int writer) {
  ++control_.running;
  TransactionalProducer& producer = producers_[static_cast<size_t>(writer)];
  const std::vector<TopicPartition> partitions = PartitionsOf({kCompactedTopic});
  while (!control_.stopping) {
    co_await env::Sleep(context_.Below(absl::Milliseconds(400)));
    bool sent = co_await producer.Begin();
    if (!sent) continue;
    std::vector<WrittenRecord> records(1 + context_.env.random.Below(3),
                                       WrittenRecord{context_.Pick(partitions)});
    for (WrittenRecord& record : records) {
      // A key is only used for a while, so that no later record hides a lost tombstone.
      const absl::Duration time = admin_.now().since_origin() + context_.Below(absl::Seconds(6));
      record.key = fmt::format("{}-{}", writer, absl::ToInt64Seconds(time) / 2);
      record.tombstone = context_.OneIn(2);
    }
    const GroupPosition position{records.front().partition, producer.transaction_number()};
    sent = co_await producer.SendRecords(std::move(records));
    if (sent && context_.OneIn(2)) sent = co_await producer.SendOffset("", position);
    // A broker that stops now misses the marker.
    co_await env::Sleep(context_.Below(absl::Milliseconds(800)));
    if (sent && !context_.OneIn(3)) {
      (void)co_await producer.Commit();
    } else {
      (void)co_await producer.Abort();
    }
  }
  --control_.running;
}

void CompactionRun::KeepNodeAway(size_t node) {
  if (!cluster_.running(node)) return;
  faults_.Note(fmt::format("crash of node {}, which stays away", node));
  cluster_.Crash(node, env::SimNode::CrashKind::kProcess);
  Wait(15'000, 22'000);
  faults_.Note(fmt::format("node {} returns", node));
  if (!cluster_.running(node)) cluster_.Start(node);
}

env::Task<Status> CompactionRun::CheckReplicas(TopicPartition partition) {
  const std::vector<ReplicaLog> logs = ReadReplicas(cluster_, partition);
  if (logs.size() < 2) co_return UnavailableError("{} has too few replicas", ToString(partition));
  int64_t end = 0;
  for (const ReplicaLog& log : logs) end = std::max(end, log.end_offset());
  std::optional<KeyTable> first;
  for (size_t node = 0; node < cluster_.size(); ++node) {
    if (std::ranges::count(logs, cluster_.host(node), &ReplicaLog::host) == 0) continue;
    const StatusOr<KeyTable> table = co_await ReadTable(&node_clients_[node], partition, end);
    Status status = table.ok() ? CheckTable(history_, partition, *table) : table.status();
    if (status.ok() && first.value_or(*table) != *table) status = DataLossError("another replica differs");
    if (!status.ok())
      co_return DataLossError("{} on {}: {}", ToString(partition), cluster_.host(node), Message(status));
    first = *table;
  }
  co_return OkStatus();
}

env::Task<Status> CompactionRun::CheckAllReplicas() {
  DOHLE_CO_RETURN_IF_ERROR(co_await CheckFullIsr(&admin_));
  const std::vector<TopicPartition> partitions = PartitionsOf({kCompactedTopic, kOffsetsTopic});
  for (const TopicPartition& partition : partitions)
    DOHLE_CO_RETURN_IF_ERROR(co_await CheckReplicas(partition));
  co_return OkStatus();
}

bool CompactionRun::Expect(std::string_view otherwise, const std::function<env::Task<Status>()>& attempt) {
  const Status status = cluster_.Retry(admin_.executor(), attempt, absl::Minutes(1));
  if (!status.ok()) history_.violations.push_back(fmt::format("{}: {}", otherwise, Message(status)));
  return status.ok();
}

RunResult CompactionRun::Execute() {
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.Start(i);
  if (Expect("the new cluster did not become available", [this] { return TrySetUp(); })) {
    for (int i = 0; i < kKeyWriters; ++i) {
      producers_.emplace_back(context_,
                              TransactionalOptions{fmt::format("writer-{}", i), /*version2=*/i != 0});
      env::Spawn(admin_.executor(), Write(i));
    }
    Wait(3000, 6000);
    // Only one node may shut down uncleanly if power cuts follow.
    KeepNodeAway(fault_options_.power_victim);
    // The faults and the reassignments hit the rebuilds and the copies of the compacted logs.
    if (world_.random().Chance(0.5)) {
      const ReassignerOptions options{PartitionsOf({kCompactedTopic, kOffsetsTopic}),
                                      static_cast<int32_t>(cluster_.size())};
      env::Spawn(admin_.executor(),
                 reassigner_.emplace(context_.env, context_.brokers, control_, options).Run());
    }
    faults_.Run();
    if (!fault_options_.power_cuts) KeepNodeAway(world_.random().Below(cluster_.size()));
    control_.stopping = true;
    if (!cluster_.RunUntil([this] { return control_.running == 0; }, absl::Minutes(5)))
      history_.violations.push_back(fmt::format("{} clients did not finish", control_.running));
    const auto check = [this] { return CheckAllReplicas(); };
    if (Expect("a replica gives a wrong answer", check)) {
      faults_.CrashAndRestart();
      Expect("a replica gives a wrong answer after the last crash", check);
    }
  }
  RunResult result;
  result.violations = history_.violations;
  result.faults = faults_.log();
  result.trace = world_.trace();
  result.simulated = world_.now() - env::MonotonicTime();
  result.summary =
      fmt::format("{} of {} transactions committed",
                  std::ranges::count(history_.transactions, CommitState::kAcknowledged, &Transaction::commit),
                  history_.transactions.size());
  return result;
}

}  // namespace

RunResult RunCompactionSeed(uint64_t seed, ClusterOptions options, QuietPeriods) {
  return CompactionRun(seed, WithPingsForMostSeeds(std::move(options), seed)).Execute();
}

}  // namespace dohle::sim
