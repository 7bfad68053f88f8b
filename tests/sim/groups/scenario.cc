#include "tests/sim/groups/scenario.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <deque>
#include <optional>
#include <utility>

#include "tests/sim/faults.h"
#include "tests/sim/groups/application.h"
#include "tests/sim/producer.h"
#include "tests/sim/reassigner.h"

namespace dohle::sim::groups {
namespace {

constexpr size_t kMostProcesses = 5;
constexpr int32_t kInitialPartitions = 2;
// This allows for a restart of the coordinator, and for several sessions and rebalances that time out.
const absl::Duration kSettledWithin = absl::Seconds(90);
// A settled assignment lasts longer than any timeout.
const absl::Duration kSettledFor = absl::Seconds(8);

ClusterOptions GroupCluster(ClusterOptions options, Xoshiro& random) {
  // A single node keeps its guarantees in a power cut only if it flushes.
  options.flush_every_message = options.nodes == 1;
  options.long_idle_intervals = true;
  server::ConfigMap& properties = options.properties;
  for (const char* prefix : {"group.consumer.", "group.consumer.min."}) {
    properties[fmt::format("{}session.timeout.ms", prefix)] = fmt::format("{}", kSessionTimeoutMs);
    properties[fmt::format("{}heartbeat.interval.ms", prefix)] = fmt::format("{}", kHeartbeatIntervalMs);
  }
  if (random.Chance(0.2)) properties["group.consumer.assignment.interval.ms"] = "2000";
  if (random.Chance(0.15)) properties["group.consumer.migration.policy"] = "upgrade";
  if (random.Chance(0.5)) {
    properties["log.cleaner.backoff.ms"] = "3000";
    properties["log.cleaner.min.cleanable.ratio"] = "0.1";
  }
  return options;
}

FaultOptions GroupFaults(const Cluster& cluster, QuietPeriods quiet, Xoshiro& random) {
  FaultOptions options;
  options.duration = absl::Seconds(60);
  options.quiet_periods = quiet == QuietPeriods::kNowAndThen && random.Chance(0.2);
  options.power_cuts = random.Chance(0.5);
  options.power_victim = random.Below(cluster.size());
  options.disk_targets = {{"/data/__consumer_offsets-*.log", env::DiskOp::kWrite},
                          {"/data/*", env::DiskOp::kSync}};
  return options;
}

class GroupRun {
 public:
  GroupRun(uint64_t seed, ClusterOptions options, QuietPeriods quiet)
      : world_(seed),
        cluster_(world_, GroupCluster(std::move(options), world_.random())),
        hosts_{&world_.AddNode("client-1"), &world_.AddNode("client-2")},
        workload_{world_.random(), cluster_.endpoints(), world_.random().Chance(0.5),
                  world_.random().Chance(0.3)},
        faults_(world_, cluster_, produced_, workload_.control, {"client-1", "client-2"},
                GroupFaults(cluster_, quiet, world_.random())),
        admin_(hosts_[0]->env(), cluster_.endpoints(), "admin") {}
  ~GroupRun() {
    // The members never finish, and their coroutines refer to this object.
    for (env::SimNode* host : hosts_) host->Crash(env::SimNode::CrashKind::kPower);
  }

  RunResult Execute();

 private:
  env::Env& host(size_t i) { return hosts_[i % hosts_.size()]->env(); }
  void Start(size_t on_host, env::Task<void> task) {
    env::Spawn(*host(on_host).executors.front(), std::move(task));
  }
  // Changes the size of a topic after `delay`. The change counts in `control.running` until it is complete.
  void Resize(absl::Duration delay, std::string topic, int32_t partitions);
  env::Task<void> ResizeLater(absl::Duration delay, std::string topic, int32_t partitions);
  // Waits until __consumer_offsets exists. A client of a single node does not look up its coordinator.
  env::Task<void> CreateOffsetsTopic();
  // Starts a new process in `slot` whenever the previous one has ended.
  env::Task<void> RestartProcesses(size_t slot);
  void ChangeProtocols();
  void StartWorkload();
  // Runs until `find_problem` returns an empty string. Otherwise it records a violation and returns false.
  bool Await(std::string_view otherwise, const std::function<std::string()>& find_problem);
  bool AwaitClients();
  bool AwaitSettledGroup(std::string_view otherwise);
  std::vector<MemberSnapshot> Snapshots();
  std::string FindUnconsumedRecords();

  env::SimWorld world_;
  Cluster cluster_;
  const std::array<env::SimNode*, 2> hosts_;
  GroupWorkload workload_;
  History produced_;
  Faults faults_;
  Client admin_;
  std::deque<Producer> producers_;
  std::optional<Reassigner> reassigner_;
  std::array<std::optional<Application>, kMostProcesses> processes_;
};

void GroupRun::Resize(absl::Duration delay, std::string topic, int32_t partitions) {
  ++workload_.control.running;
  Start(0, ResizeLater(delay, std::move(topic), partitions));
}

env::Task<void> GroupRun::ResizeLater(absl::Duration delay, std::string topic, int32_t partitions) {
  co_await env::Sleep(delay);
  co_await ResizeTopic(&admin_, &workload_.topics, topic, partitions);
  --workload_.control.running;
}

env::Task<void> GroupRun::CreateOffsetsTopic() {
  for (;;) {
    const StatusOr<env::Endpoint> found =
        co_await admin_.LookUpCoordinator(RequestTarget::CoordinatorOf(kGroupId));
    if (found.ok()) co_return;
    co_await env::Sleep(absl::Milliseconds(200));
  }
}

env::Task<void> GroupRun::RestartProcesses(size_t slot) {
  Member::Identity identity;
  if (workload_.random.Chance(0.35)) identity.instance_id = fmt::format("instance-{}", slot);
  // The first slot is never empty for long, so that the group has a member in the end.
  for (int start = 0; !workload_.settling || slot == 0; ++start) {
    // A classic group does not rebalance when a static member returns with other topics.
    if (start == 0 || !identity.instance_id) identity.subscription = DrawSubscription(workload_);
    const std::string name = fmt::format("{}-{}.{}", identity.instance_id ? "static" : "member", slot, start);
    Application& process = processes_[slot].emplace(host(slot), workload_, name, identity);
    co_await process.Run();
    processes_[slot].reset();
    co_await env::Sleep(workload_.BetweenMs(0, workload_.random.Chance(0.5) ? 500 : 10'000));
  }
}

// Changes the protocol of new processes at random times, as rollouts and rollbacks of an application do.
void GroupRun::ChangeProtocols() {
  constexpr std::array kChances{0.0, 0.3, 0.7, 1.0};
  workload_.consumer_protocol_chance = kChances[world_.random().Below(kChances.size())];
  world_.After(workload_.BetweenMs(5000, 30'000), [this] { ChangeProtocols(); });
}

void GroupRun::StartWorkload() {
  workload_.control.max_pause_ms = 1500;
  for (const char* topic : {kGrowingTopic, kFixedTopic}) {
    for (int32_t i = 0; i < kInitialPartitions; ++i) {
      const size_t number = producers_.size();
      const ProducerOptions options{static_cast<int>(number), {topic, PartitionIndex(i)}};
      Start(number,
            producers_.emplace_back(host(number), cluster_.endpoints(), produced_, workload_.control, options)
                .Run());
    }
  }
  Start(0, CreateOffsetsTopic());
  ChangeProtocols();
  const size_t slots = 2 + world_.random().Below(kMostProcesses - 1);
  for (size_t slot = 0; slot < slots; ++slot) Start(slot, RestartProcesses(slot));
  Resize(workload_.BetweenMs(0, 50'000), kGrowingTopic, 2 * kInitialPartitions);
  Resize(workload_.BetweenMs(0, 50'000), kLateTopic, kInitialPartitions);
  Resize(workload_.BetweenMs(0, 50'000), kDoomedTopic, 0);
  if (cluster_.size() == 1 || world_.random().Chance(0.6)) return;
  const ReassignerOptions options{
      {{"__consumer_offsets", PartitionIndex(0)}, {"__consumer_offsets", PartitionIndex(1)}},
      static_cast<int32_t>(cluster_.size())};
  Start(1, reassigner_.emplace(host(1), cluster_.endpoints(), workload_.control, options).Run());
}

bool GroupRun::Await(std::string_view otherwise, const std::function<std::string()>& find_problem) {
  const MonotonicTime end = world_.now() + kSettledWithin;
  for (;;) {
    const std::string problem = find_problem();
    if (problem.empty()) return true;
    if (world_.now() >= end) {
      workload_.history.violations.push_back(fmt::format("{}: {}", otherwise, problem));
      return false;
    }
    world_.RunFor(absl::Milliseconds(200));
    cluster_.Supervise();
  }
}

bool GroupRun::AwaitClients() {
  return Await("the cluster is not available", [this] {
    const int running = workload_.control.running;
    return running == 0 ? "" : fmt::format("{} clients have not finished", running);
  });
}

std::vector<MemberSnapshot> GroupRun::Snapshots() {
  std::vector<MemberSnapshot> members;
  for (std::optional<Application>& process : processes_) {
    if (process) members.push_back(process->Snapshot());
  }
  return members;
}

bool GroupRun::AwaitSettledGroup(std::string_view otherwise) {
  std::vector<MemberSnapshot> members;
  MonotonicTime changed_at = world_.now();
  return Await(otherwise, [&]() -> std::string {
    if (std::exchange(members, Snapshots()) != members) changed_at = world_.now();
    for (std::optional<Application>& process : processes_) {
      if (process && !process->joined()) return process->Snapshot().name + " has not joined";
    }
    if (members.empty()) return "there are no members";
    const bool balanced = workload_.equal_subscriptions && !workload_.range_assignor;
    const std::string problem = FindUnsettledAssignment(members, workload_.topics.partitions, balanced);
    return problem.empty() && world_.now() - changed_at < kSettledFor ? "the assignment keeps changing"
                                                                      : problem;
  });
}

std::string GroupRun::FindUnconsumedRecords() {
  std::map<TopicPartition, int64_t> ends;
  for (const SentBatch& batch : produced_.batches()) {
    if (batch.base_offset.value_or(-1) >= 0)
      ends[batch.partition] = std::max(ends[batch.partition], *batch.base_offset + batch.count);
  }
  for (const MemberSnapshot& member : Snapshots()) {
    for (const TopicPartition& partition : member.owned) {
      const std::string backlog = FindBacklog(workload_.history, partition, ends[partition]);
      if (!backlog.empty()) return backlog;
    }
  }
  return "";
}

RunResult GroupRun::Execute() {
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.Start(i);
  for (const char* topic : {kGrowingTopic, kFixedTopic, kDoomedTopic})
    Resize(absl::ZeroDuration(), topic, kInitialPartitions);
  if (AwaitClients()) {
    StartWorkload();
    faults_.Run();
    workload_.settling = workload_.control.stopping = true;
    bool settled = AwaitClients() && AwaitSettledGroup("the group did not settle after the faults ended");
    if (settled) {
      // A new coordinator must notice this change without the help of a joining or leaving member.
      if (world_.random().Chance(0.5)) faults_.CrashAndRestart();
      Resize(absl::ZeroDuration(), kGrowingTopic, 3 * kInitialPartitions);
      settled = AwaitClients() && AwaitSettledGroup("the group did not settle after a topic grew");
    }
    if (settled) Await("the group does not make progress", [this] { return FindUnconsumedRecords(); });
  }
  RunResult result{CheckGroupHistory(workload_.history), world_.trace(), faults_.log(), "",
                   world_.now() - MonotonicTime()};
  for (const auto& [event, count] : workload_.history.events)
    result.summary += fmt::format("{}{} {}", result.summary.empty() ? "" : ", ", count, event);
  return result;
}

}  // namespace
}  // namespace dohle::sim::groups

namespace dohle::sim {

RunResult RunGroupSeed(uint64_t seed, ClusterOptions options, QuietPeriods quiet) {
  return groups::GroupRun(seed, WithPingsForMostSeeds(std::move(options), seed), quiet).Execute();
}

}  // namespace dohle::sim
