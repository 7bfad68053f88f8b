#include "tests/sim/shares/scenario.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <deque>
#include <optional>
#include <utility>

#include "lib/kafka/internal_topics.h"
#include "tests/sim/admin.h"
#include "tests/sim/faults.h"
#include "tests/sim/hostile_client.h"
#include "tests/sim/reassigner.h"
#include "tests/sim/shares/checkers.h"
#include "tests/sim/shares/consumer.h"
#include "tests/sim/shares/observer.h"
#include "tests/sim/shares/records.h"

namespace dohle::sim::shares {
namespace {

constexpr size_t kMostConsumers = 5;
// This allows for the restart of all nodes, for sessions, locks and transactions that time out, and for the backlog.
constexpr absl::Duration kDrainedWithin = absl::Seconds(90);
// A new group on a healthy cluster has fetched from every partition after this time.
constexpr absl::Duration kGroupStartsWithin = absl::Seconds(6);

// The features that only some runs have, because they exclude each other or hide other bugs.
struct Variant {
  explicit Variant(Xoshiro& random)
      // With a high limit, unanswered fetches cannot explain why a record was not delivered.
      : delivery_limit(std::array{2, 3, 5, 10, 25, 25}[random.Below(6)]),
        lock_ms(random.Between(1000, 5000)),
        power_cuts(random.Chance(0.5)),
        transactions(random.Chance(0.6)),
        visibility{.read_committed = random.Chance(0.6), .compacted = random.Chance(0.5)},
        start_at_latest(random.Chance(0.5)),
        growth(random.Chance(0.6)),
        pruning(random.Chance(0.5)),
        few_locks(random.Chance(0.5)),
        suspension(random.Chance(0.5)),
        reassignments(random.Chance(0.5)),
        hostile(random.Chance(0.4)) {}

  std::string Describe() const {
    std::string text = fmt::format("delivery limit {}; locks of {} ms", delivery_limit, lock_ms);
    for (const auto& [enabled, name] :
         {std::pair(power_cuts, "power cuts"), std::pair(transactions, "transactions"),
          std::pair(visibility.read_committed, "read_committed"),
          std::pair(visibility.compacted, "compaction"), std::pair(start_at_latest, "start at latest"),
          std::pair(growth, "growth"), std::pair(pruning, "pruning"), std::pair(few_locks, "few locks"),
          std::pair(suspension, "suspension"), std::pair(reassignments, "reassignments"),
          std::pair(hostile, "hostile client")}) {
      if (enabled) text += fmt::format("; {}", name);
    }
    return text;
  }

  int delivery_limit;
  int64_t lock_ms;
  bool power_cuts;
  bool transactions;
  Visibility visibility;
  bool start_at_latest;
  bool growth;
  bool pruning;
  bool few_locks;
  bool suspension;  // All consumers stop fetching for a while.
  bool reassignments;
  bool hostile;
};

ClusterOptions ShareCluster(ClusterOptions options, const Variant& variant, Xoshiro& random) {
  // A single node keeps its guarantees in a power cut only if it flushes.
  options.flush_every_message = options.nodes == 1 && variant.power_cuts;
  options.long_idle_intervals = true;
  server::ConfigMap& properties = options.properties;
  const auto set = [&properties](const std::string& key, int64_t value) {
    properties[key] = std::to_string(value);
  };
  for (const std::string prefix : {"group.share.", "group.share.min."}) {
    set(prefix + "session.timeout.ms", 6000);
    set(prefix + "heartbeat.interval.ms", 1000);
    set(prefix + "record.lock.duration.ms", variant.lock_ms);
  }
  set("group.share.max.delivery.count.limit", 25);
  if (variant.few_locks) set("group.share.partition.max.record.locks", 100);
  for (const std::string prefix : {"share.coordinator.state.topic.", "transaction.state.log."}) {
    set(prefix + "num.partitions", kWorkloadPartitions);
    set(prefix + "replication.factor", std::min(options.nodes, 3));
    set(prefix + "min.isr", std::min(options.nodes, 2));
  }
  set("transaction.abort.timed.out.transaction.cleanup.interval.ms", 2000);
  if (variant.pruning) {
    set("share.coordinator.state.topic.prune.interval.ms", random.Between(500, 5000));
    set("share.coordinator.cold.partition.snapshot.interval.ms", random.Between(500, 5000));
    set("share.coordinator.snapshot.update.records.per.snapshot", random.Between(0, 20));
  }
  if (variant.visibility.compacted) {
    set("log.cleaner.backoff.ms", 2000);
    properties["log.cleaner.min.cleanable.ratio"] = "0.05";
  }
  return options;
}

FaultOptions ShareFaults(const Cluster& cluster, const Variant& variant, QuietPeriods quiet,
                         Xoshiro& random) {
  using env::DiskOp;
  using kafka::ApiKey;
  FaultOptions options;
  options.duration = absl::Seconds(45);
  options.quiet_periods = quiet == QuietPeriods::kNowAndThen && random.Chance(0.15);
  options.power_cuts = variant.power_cuts;
  options.power_victim = random.Below(cluster.size());
  options.replacement = variant.power_cuts && cluster.replaceable(options.power_victim);
  options.misdirected_writes = false;
  options.disk_targets = {{"/data/__share_group_state-*.log", DiskOp::kWrite},
                          {"/data/__share_group_state-*", DiskOp::kAny},
                          {"/data/__consumer_offsets-*.log", DiskOp::kWrite},
                          {"/data/keyed-*", DiskOp::kAny},
                          {"/data/*-checkpoint*", DiskOp::kAny},
                          {"/data/*", DiskOp::kSync}};
  options.duplicated_requests = {ApiKey::kInitializeShareGroupState, ApiKey::kReadShareGroupState,
                                 ApiKey::kWriteShareGroupState};
  return options;
}

class ShareRun {
 public:
  ShareRun(uint64_t seed, ClusterOptions options, QuietPeriods quiet)
      : world_(seed),
        variant_(world_.random()),
        cluster_(world_, ShareCluster(std::move(options), variant_, world_.random())),
        hosts_{&world_.AddNode("client-1"), &world_.AddNode("client-2")},
        workload_{world_.random(), cluster_.endpoints()},
        faults_(world_, cluster_, batches_, workload_.control, {"client-1", "client-2"},
                ShareFaults(cluster_, variant_, quiet, world_.random())),
        admin_(host(0), cluster_.endpoints(), "admin") {
    workload_.history.delivery_limit = variant_.delivery_limit;
    workload_.control.max_pause_ms = 1200;
  }
  ~ShareRun() {
    // The consumers never finish, and their coroutines refer to this object.
    for (env::SimNode* node : hosts_) node->Crash(env::SimNode::CrashKind::kPower);
  }

  RunResult Execute();

 private:
  env::Env& host(size_t i) { return hosts_[i % hosts_.size()]->env(); }
  void Start(size_t on_host, env::Task<void> task) {
    env::Spawn(*host(on_host).executors.front(), std::move(task));
  }
  void RunFor(absl::Duration duration) {
    cluster_.RunUntil([] { return false; }, duration);
  }
  // Repeats `attempt` until it succeeds. If that takes too long, it records a violation and returns false.
  bool Await(std::string_view otherwise, const std::function<env::Task<Status>()>& attempt);
  env::Task<Status> TrySetUp();
  // Starts a new process in `slot` whenever the previous one has ended.
  env::Task<void> RestartConsumers(size_t slot);
  void StartProducers(const std::string& topic, int32_t first_partition);
  // Adds partitions to the growing topic after `delay`, and produces to them at once.
  void Grow(absl::Duration delay);
  env::Task<void> GrowLater(absl::Duration delay);
  void StartGroup();
  void StartWorkload();
  void AddProducedRecords();
  env::Task<Status> CheckDrained();
  // Stops the producers, and waits until the group has consumed all records.
  bool Drain(std::string_view otherwise);

  env::SimWorld world_;
  const Variant variant_;
  Cluster cluster_;
  const std::array<env::SimNode*, 2> hosts_;
  ShareWorkload workload_;
  History batches_;
  TransactionHistory transactions_;
  Faults faults_;
  Client admin_;
  std::deque<Producer> producers_;
  std::deque<TransactionalProducer> writers_;
  std::optional<Reassigner> reassigner_;
  std::optional<HostileClient> hostile_client_;
  std::array<std::optional<ShareConsumer>, kMostConsumers> consumers_;
};

bool ShareRun::Await(std::string_view otherwise, const std::function<env::Task<Status>()>& attempt) {
  const Status status = cluster_.Retry(admin_.executor(), attempt, kDrainedWithin);
  if (!status.ok()) workload_.history.violations.push_back(fmt::format("{}: {}", otherwise, Message(status)));
  return status.ok();
}

env::Task<Status> ShareRun::TrySetUp() {
  const std::vector<std::string> names{kGrowingTopic, kFixedTopic, kKeyedTopic};
  for (const std::string& name : names) {
    NewTopic topic{.name = name, .partitions = name == kFixedTopic ? 1 : kWorkloadPartitions};
    if (name == kKeyedTopic && variant_.visibility.compacted) topic.configs["cleanup.policy"] = "compact";
    const StatusOr<Uuid> created = co_await CreateTopic(&admin_, topic);
    if (!created.ok() && !absl::IsAlreadyExists(created.status())) co_return created.status();
    co_await groups::ResizeTopic(&admin_, &workload_.topics, name, topic.partitions);
  }
  // A client of a single node does not look up its coordinators, which creates their topics.
  std::vector<RequestTarget> coordinators{RequestTarget::CoordinatorOf(kGroupId)};
  if (variant_.transactions) coordinators.push_back(RequestTarget::TransactionCoordinatorOf("any"));
  for (const RequestTarget& coordinator : coordinators) {
    const StatusOr<env::Endpoint> found = co_await admin_.LookUpCoordinator(coordinator);
    if (!found.ok()) co_return found.status();
  }
  std::map<std::string, std::string> settings;
  settings["share.delivery.count.limit"] = std::to_string(variant_.delivery_limit);
  if (variant_.visibility.read_committed) settings["share.isolation.level"] = "read_committed";
  if (!variant_.start_at_latest) settings["share.auto.offset.reset"] = "earliest";
  const bool altered = co_await AlterGroup(&admin_, kGroupId, std::move(settings));
  if (!altered) co_return UnavailableError("the settings of the group cannot be changed");
  co_await env::Sleep(absl::Milliseconds(500));  // Every broker must know the settings.
  co_return OkStatus();
}

env::Task<void> ShareRun::RestartConsumers(size_t slot) {
  for (int start = 0;; ++start) {
    co_await consumers_[slot]
        .emplace(host(slot), workload_, fmt::format("consumer-{}.{}", slot, start))
        .Run();
    consumers_[slot].reset();
    co_await env::Sleep(workload_.BetweenMs(0, workload_.random.Chance(0.5) ? 500 : 8000));
  }
}

void ShareRun::StartProducers(const std::string& topic, int32_t first_partition) {
  for (int32_t i = first_partition; i < workload_.topics.partitions.at(topic); ++i) {
    const size_t number = producers_.size();
    const ProducerOptions options{static_cast<int>(number), {topic, PartitionIndex(i)}};
    Start(number,
          producers_.emplace_back(host(number), cluster_.endpoints(), batches_, workload_.control, options)
              .Run());
  }
}

void ShareRun::Grow(absl::Duration delay) {
  ++workload_.control.running;
  Start(0, GrowLater(delay));
}

env::Task<void> ShareRun::GrowLater(absl::Duration delay) {
  co_await env::Sleep(delay);
  const int32_t partitions = workload_.topics.partitions.at(kGrowingTopic);
  co_await groups::ResizeTopic(&admin_, &workload_.topics, kGrowingTopic, partitions + 1);
  StartProducers(kGrowingTopic, partitions);
  --workload_.control.running;
}

void ShareRun::StartGroup() {
  const size_t slots = 2 + world_.random().Below(kMostConsumers - 1);
  for (size_t slot = 0; slot < slots; ++slot) Start(slot, RestartConsumers(slot));
  for (int32_t broker = 1; broker <= std::ssize(workload_.brokers); ++broker)
    Start(0, WatchLeaderships(&host(0), &workload_, broker));
  Start(1, WatchProgress(&host(1), &workload_));
  // A group that starts at the latest offset owes nothing to the records that precede its first fetch. The other
  // groups are initialised during the faults.
  if (variant_.start_at_latest) RunFor(kGroupStartsWithin);
}

void ShareRun::StartWorkload() {
  workload_.misbehaving = true;
  StartProducers(kGrowingTopic, 0);
  StartProducers(kFixedTopic, 0);
  for (size_t i = 0; variant_.transactions && i < 2; ++i) {
    const ClientContext context{host(i), cluster_.endpoints(), transactions_, workload_.control};
    const TransactionalOptions options{fmt::format("writer-{}", i), /*version2=*/i == 0, false,
                                       /*duplicates=*/false};
    ++workload_.control.running;
    Start(i, WriteKeyedRecords(context, &writers_.emplace_back(context, options)));
  }
  if (variant_.growth) Grow(workload_.BetweenMs(0, 40'000));
  if (variant_.suspension) {
    const absl::Duration from = workload_.BetweenMs(0, world_.random().Chance(0.4) ? 0 : 25'000);
    world_.After(from, [this] { workload_.suspended = true; });
    world_.After(from + workload_.BetweenMs(8000, 25'000), [this] { workload_.suspended = false; });
  }
  if (variant_.hostile) {
    const ShareTarget target{kGroupId, kFixedTopic, workload_.topics.ids.at(kFixedTopic)};
    Start(1, hostile_client_.emplace(host(1), cluster_.endpoints(), target, workload_.control).Run());
  }
  if (!variant_.reassignments || cluster_.size() == 1) return;
  const ReassignerOptions options{
      PartitionsOf({kGrowingTopic, kKeyedTopic, kOffsetsTopic, kafka::kShareGroupStateTopic.data()}),
      static_cast<int32_t>(cluster_.size())};
  Start(1, reassigner_.emplace(host(1), cluster_.endpoints(), workload_.control, options).Run());
}

void ShareRun::AddProducedRecords() {
  shares::AddProducedRecords(batches_, workload_.history);
  shares::AddProducedRecords(transactions_, variant_.visibility, workload_.history);
}

env::Task<Status> ShareRun::CheckDrained() {
  const Status recorded = co_await RecordProgress(&admin_, &workload_);
  if (!recorded.ok()) co_return recorded;
  const std::string backlog = FindBacklog(workload_.history);
  co_return backlog.empty() ? OkStatus() : UnavailableError("{}", backlog);
}

bool ShareRun::Drain(std::string_view otherwise) {
  workload_.control.stopping = true;
  const bool stopped = cluster_.RunUntil([this] { return workload_.control.running == 0; }, kDrainedWithin);
  AddProducedRecords();
  if (stopped) return Await(otherwise, [this] { return CheckDrained(); });
  workload_.history.violations.push_back(fmt::format("{} clients did not finish", workload_.control.running));
  return false;
}

RunResult ShareRun::Execute() {
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.Start(i);
  bool drained = false;
  if (Await("the new cluster did not become available", [this] { return TrySetUp(); })) {
    StartGroup();
    StartWorkload();
    faults_.Run();
    workload_.misbehaving = false;
    drained = Drain("the group did not consume all records after the faults ended");
  }
  if (drained) {
    // The leaders must recover the final state, and must then deliver the new records and no others.
    if (world_.random().Chance(0.5)) faults_.CrashAndRestart();
    workload_.control.stopping = false;
    StartProducers(kFixedTopic, 0);
    if (variant_.growth) Grow(absl::ZeroDuration());
    RunFor(absl::Seconds(5));
    drained = Drain("the group did not consume the last records");
    RunFor(absl::Seconds(3));  // The history lacks an acknowledgement until its long poll has ended.
  }
  Findings findings = CheckShareHistory(workload_.history, drained);
  RunResult result{std::move(findings.violations), world_.trace(), faults_.log(), variant_.Describe(),
                   world_.now().since_origin()};
  result.queue = findings.counts;
  for (const auto& violations : {batches_.violations(), transactions_.violations})
    result.violations.insert(result.violations.end(), violations.begin(), violations.end());
  for (const auto& [event, count] : workload_.history.events)
    result.summary += fmt::format("; {} {}", count, event);
  return result;
}

}  // namespace
}  // namespace dohle::sim::shares

namespace dohle::sim {

RunResult RunShareSeed(uint64_t seed, ClusterOptions options, QuietPeriods quiet) {
  return shares::ShareRun(seed, WithPingsForMostSeeds(std::move(options), seed), quiet).Execute();
}

}  // namespace dohle::sim
