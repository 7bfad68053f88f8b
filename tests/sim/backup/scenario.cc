#include "tests/sim/backup/scenario.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <utility>

#include "broker/archive/history/history.h"
#include "lib/base/testing/without_rule.h"
#include "lib/env/sim/run_in_world.h"
#include "tests/sim/admin.h"
#include "tests/sim/backup/checker.h"
#include "tests/sim/backup/clients.h"
#include "tests/sim/backup/damage.h"
#include "tests/sim/backup/leaks.h"
#include "tests/sim/backup/restores.h"
#include "tests/sim/disk_loss.h"
#include "tests/sim/faults.h"

namespace dohle::sim {
namespace backups {
namespace {

constexpr size_t kOwners = 3;
constexpr int kTopicRestoresAtOnce = 4;
constexpr int kClonesOfEachCopy = 2;

// For half of the seeds, `without` disables a rule that no restore may depend on. It must outlive the clusters.
ClusterOptions WithBackup(ClusterOptions options, env::SimWorld& world, std::optional<WithoutRule>& without) {
  Xoshiro& random = world.random();
  options.bucket = std::make_shared<object_store::SimBucket>(world);
  options.long_idle_intervals = true;
  options.roll_ms = 15'000;
  options.snapshot_bytes = 50'000;
  if (!random.Chance(0.5)) without.emplace(RuleId::cleaner_waits_for_backup);
  options.properties.insert({{"dohle.backup.enable", "true"},
                             {"dohle.backup.interval.ms", random.Chance(0.5) ? "500" : "1000"},
                             {"dohle.backup.retention.ms", random.Chance(0.5) ? "10000" : "30000"},
                             {"dohle.object.storage.segment.bytes", "1024"},
                             {"dohle.object.storage.delete.delay.ms", random.Chance(0.5) ? "2000" : "10000"},
                             {"log.local.retention.bytes", "1"},
                             {"remote.log.manager.task.interval.ms", "3000"},
                             {"log.cleaner.backoff.ms", "1000"},
                             {"log.cleaner.min.cleanable.ratio", "0.01"},
                             {"log.flush.offset.checkpoint.interval.ms", "30000"},
                             {"unclean.leader.election.interval.ms", "2000"},
                             {"transaction.state.log.num.partitions", "2"},
                             {"transaction.abort.timed.out.transaction.cleanup.interval.ms", "2000"}});
  return Resized(options, options.nodes, 1, random);
}

FaultOptions BackupFaults(const Cluster& cluster, Xoshiro& random) {
  FaultOptions options{.duration = absl::Seconds(20),
                       .power_cuts = random.Chance(0.5),
                       .power_victim = random.Below(cluster.size()),
                       .misdirected_writes = false,
                       .wrong_clocks = false};
  // The clusters that flush have topics with too few replicas for the loss of a disk.
  options.replacement = options.power_cuts && cluster.replaceable(options.power_victim) &&
                        !cluster.options().flush_every_message;
  options.disk_targets = {{"/data/ledger*.log", env::DiskOp::kAny},
                          {"/data/keyed*", env::DiskOp::kAny},
                          {"/data/tiered*", env::DiskOp::kAny},
                          {"/data/__consumer_offsets-*.log", env::DiskOp::kWrite},
                          {"/data/*", env::DiskOp::kSync}};
  return options;
}

// A cluster that writes to the archive, with its clients and its faults.
class Owner {
 public:
  Owner(env::SimWorld& world, const ClusterOptions& options, Audit& audit)
      : site_(world, options),
        audit_(audit),
        random_(world.random()),
        faults_(world, site_.cluster, unused_history_, control_, {site_.client_node.name()},
                BackupFaults(site_.cluster, random_)) {}
  // The clients' coroutines refer to members of this object, so they must be destroyed first.
  ~Owner() { site_.PowerOff(); }

  Site& site() { return site_; }
  Faults& faults() { return faults_; }
  // Runs the workload and the restores of topics and clones. The clients are still running afterwards.
  Status Run(Timeline& timeline, bool with_faults);
  Status AwaitNoLeaks();

 private:
  void Watch();
  void CopyBucket() { bucket_copies_.push_back({site_.world.now(), site_.cluster.bucket()->objects()}); }
  Status RunFaults(Timeline& timeline);
  Status RunUncleanElection(Timeline& timeline);
  Status RunLaggingElection();
  env::Task<Status> CreateAndWrite(NewTopic topic);
  Status RunChunkRemoval(Timeline& timeline);
  void RunCommitBurst();
  void RunLongStoreFault();
  Status RunStalledRestore();
  Status AwaitPoint();
  env::Task<Status> CheckPointSince(int64_t time_ms);
  env::Task<Status> ReadOriginal(Timeline* timeline);

  Site site_;
  Audit& audit_;
  Xoshiro& random_;
  History unused_history_;
  Control control_;
  Faults faults_;
  std::optional<Clients> clients_;
  std::vector<BucketCopy> bucket_copies_;
  MonotonicTime next_copy_;
  MonotonicTime next_topic_restores_;
  int topic_restores_ = 0;  // The number of those in progress.
  bool faulty_ = false;
};

void Owner::Watch() {
  const MonotonicTime now = site_.world.now();
  if (now >= next_copy_) {
    CopyBucket();
    next_copy_ = now + absl::Milliseconds(random_.Between(2000, 10'000));
  }
  // Points are partial while a topic is being restored, so the restores come in bursts.
  if (now < next_topic_restores_ || topic_restores_ > 0) return;
  next_topic_restores_ = now + absl::Milliseconds(random_.Between(3000, 10'000));
  for (int i = 0; i < kTopicRestoresAtOnce; ++i)
    env::Spawn(site_.client.executor(),
               RestoreTopic(&site_, DrawTopicRestore(site_), &audit_, faulty_, &topic_restores_));
}

env::Task<Status> Owner::CheckPointSince(int64_t time_ms) {
  const backup::Request request;
  DOHLE_CO_ASSIGN_OR_RETURN(const backup::Response response, co_await CallBackup(&site_.client, request));
  co_return response.status->last_time_ms > time_ms ? OkStatus()
                                                    : UnavailableError("{}", backup::Encode(response));
}

Status Owner::AwaitPoint() {
  return site_.Await("a complete point",
                     std::bind_front(&Owner::CheckPointSince, this, site_.client.wall_ms()));
}

env::Task<Status> Owner::ReadOriginal(Timeline* timeline) {
  DOHLE_CO_ASSIGN_OR_RETURN(TopicList topics, co_await ListTopics(&site_.client));
  std::erase_if(topics, [timeline](const auto& entry) {
    return entry.first == kDiverging || !timeline->topics.contains(entry.first);
  });
  Restored original;
  DOHLE_CO_ASSIGN_OR_RETURN(original.partitions,
                            co_await ReadContent(&site_.client, topics, /*with_groups=*/false));
  LearnOutcomes(original, *timeline);
  co_return OkStatus();
}

env::Task<Status> Owner::CreateAndWrite(NewTopic topic) {
  const StatusOr<std::string> name = co_await clients_->Observe(topic.name);
  if (!name.ok()) (void)co_await CreateTopic(&site_.client, topic);
  if (!name.ok()) co_return name.status();
  const TopicPartition partition{*name};
  co_return (co_await clients_->Write(partition)).status();
}

// The first node, which must be the only controller, becomes the leader of kDiverging without having learned that its
// last batch is committed.
Status Owner::RunLaggingElection() {
  env::SimNetwork& network = site_.world.network();
  const auto cut = [&](size_t one, size_t other) {
    network.CutBothWays(site_.cluster.host(one), site_.cluster.host(other));
  };
  DOHLE_RETURN_IF_ERROR(
      site_.Await("a write", [this] { return CreateAndWrite({.name = kDiverging, .replicas = {2, 1, 3}}); }));
  faults_.Note("node 0 is cut off, and its high watermark lags");
  cut(1, 2);
  (void)env::Begin(site_.client.executor(), clients_->Write({kDiverging}));
  site_.RunFor(100, 100);
  cut(0, 1);
  cut(0, 2);
  network.Heal(site_.cluster.host(1), site_.cluster.host(2));
  network.Heal(site_.cluster.host(2), site_.cluster.host(1));
  site_.RunFor(12'000, 14'000);
  CopyBucket();
  network.HealAll();
  return site_.Await("a deletion", [this] { return clients_->Delete(kDiverging); });
}

// The chunks of kDiverging are removed while a round waits for the last node.
Status Owner::RunChunkRemoval(Timeline& timeline) {
  const NewTopic topic{.name = kDiverging,
                       .configs = {{"remote.storage.enable", "true"},
                                   {"remote.log.delete.on.disable", "true"},
                                   {"segment.ms", "500"}},
                       .replicas = {1, 2}};
  for (int i = 0; i < 3; ++i) {
    DOHLE_RETURN_IF_ERROR(site_.Await("a write", [&] { return CreateAndWrite(topic); }));
    site_.RunFor(600, 1000);
  }
  faults_.Note("a topic's tiering is disabled while the last node does not reach the store");
  site_.cluster.bucket()->faults().unreachable = {site_.cluster.host(2)};
  site_.RunFor(1000, 3000);
  timeline.trims.push_back({{kDiverging}, INT64_MAX, site_.client.wall_ms()});
  (void)env::Begin(site_.client.executor(),
                   AlterTopic(&site_.client, kDiverging, {{"remote.storage.enable", "false"}}));
  site_.RunFor(4000, 5000);
  CopyBucket();
  faults_.SetStoreFaults(false);
  return site_.Await("a deletion", [this] { return clients_->Delete(kDiverging); });
}

// With few replicas and a slow network, a whole commit fits between two samples of a cut.
void Owner::RunCommitBurst() {
  faults_.Note("the writers commit without pauses");
  site_.world.network().SetDelay(absl::Milliseconds(5), absl::Milliseconds(18));
  clients_->set_hurried(true);
  for (int i = 0; i < 4; ++i) {
    site_.RunFor(1000, 2000);
    CopyBucket();
  }
  // A slow disk then keeps the markers of decided transactions out of the cuts.
  env::SimNode& slow = site_.cluster.node(random_.Below(site_.cluster.size()));
  site_.world.network().SetDelay(absl::Microseconds(20), absl::Milliseconds(2));
  slow.SetBlockingDelay(absl::Milliseconds(20), absl::Milliseconds(60));
  site_.RunFor(3000, 4000);
  CopyBucket();
  slow.SetBlockingDelay(absl::Microseconds(10), absl::Milliseconds(2));
  clients_->set_hurried(false);
}

// The two replicas of kDiverging run in turn, so that the second one lacks records that are in the backup.
Status Owner::RunUncleanElection(Timeline& timeline) {
  Cluster& cluster = site_.cluster;
  NewTopic topic{.name = kDiverging, .configs = {{"min.insync.replicas", "1"}}, .replicas = {2, 3}};
  if (random_.Chance(0.5)) topic.configs.insert({{"remote.storage.enable", "true"}, {"segment.ms", "500"}});
  topic.configs["unclean.leader.election.enable"] = "true";

  const auto write = [&] {
    for (int64_t left = random_.Between(1, 6); left > 0; --left) {
      DOHLE_RETURN_IF_ERROR(site_.Await("a write", [&] { return CreateAndWrite(topic); }));
      site_.RunFor(0, 800);
    }
    return OkStatus();
  };
  const auto stop = [&](size_t node) {
    faults_.Note(fmt::format("node {} stops for an unclean election", node));
    cluster.RestartCleanly(node, absl::Hours(1));
    DOHLE_CHECK(cluster.RunUntil([&] { return !cluster.running(node); }, absl::Minutes(10)));
  };
  DOHLE_RETURN_IF_ERROR(write());
  stop(2);
  size_t doomed = timeline.writes.transactions.size();
  DOHLE_RETURN_IF_ERROR(write());
  stop(1);
  for (; doomed < timeline.writes.transactions.size(); ++doomed) {
    Transaction& batch = timeline.writes.transactions[doomed];
    for (WrittenRecord& record : batch.records) {
      if (record.partition.topic == kDiverging)
        record.times.acknowledged_ms = batch.commit_times.acknowledged_ms = RequestTimes::kNever;
    }
  }
  // Without the store, the new leader may accept a write only if the backup has nothing that it lacks.
  if (random_.Chance(0.7)) cluster.bucket()->faults().outage = absl::UnavailableError("outage");
  cluster.Start(2);
  cluster.Retry(
             site_.client.executor(), [&] { return CreateAndWrite(topic); }, absl::Seconds(10))
      .IgnoreError();
  faults_.SetStoreFaults(false);
  DOHLE_RETURN_IF_ERROR(write());
  cluster.Start(1);
  DOHLE_RETURN_IF_ERROR(AwaitPoint());
  site_.RunFor(2000, 4000);
  CopyBucket();
  // The other faults would cause further unclean elections.
  return site_.Await("a deletion", [this] { return clients_->Delete(kDiverging); });
}

// These faults can outlast the window and the life of a tombstone.
void Owner::RunLongStoreFault() {
  object_store::SimBucketFaults& store = site_.cluster.bucket()->faults();
  switch (random_.Below(6)) {
    case 0:
      faults_.Note("the store is down for a long time");
      store.outage = absl::UnavailableError("outage");
      break;
    case 1:
      faults_.Note("the last node does not reach the store for a long time");
      store.unreachable = {site_.cluster.host(site_.cluster.size() - 1)};
      break;
    case 2:
      faults_.Note("the store shortens downloads for a long time");
      store.short_read = 0.5;
      break;
    default:
      // The tiering and the cleaner then act between a cut and its commit.
      faults_.Note("the store delays packs for a long time");
      store.max_lateness = absl::Milliseconds(1800);
      store.decide = [&store, this](object_store::SimOperation operation, const std::string& key) {
        const bool pack = operation == object_store::SimOperation::kCreate && key.starts_with("packs/");
        store.slow_write = pack ? 1 : 0;
        return pack && random_.Chance(0.15) ? object_store::SimOutcome::kError
                                            : object_store::SimOutcome::kSuccess;
      };
  }
  site_.RunFor(5000, 25'000);
  CopyBucket();
  faults_.SetStoreFaults(false);
}

// No point is complete during a restore, so the window keeps the last earlier one anyway. Only a source that is much
// older than that point needs its own protection, and only if the restore lasts until the source has expired.
Status Owner::RunStalledRestore() {
  const int64_t retention_ms = std::stoll(site_.cluster.options().properties.at("dohle.backup.retention.ms"));
  site_.RunFor(retention_ms / 2, retention_ms / 2);
  DOHLE_RETURN_IF_ERROR(AwaitPoint());
  faults_.Note("a restore from an old point cannot download its chunks for a long time");
  // The controller reads one byte of each object before it begins the restore.
  bool downloads = false;
  object_store::SimBucketFaults& store = site_.cluster.bucket()->faults();
  store.on_get = [&](const std::string&, uint64_t max_bytes) { downloads = max_bytes > 1; };
  store.decide = [&](object_store::SimOperation operation, const std::string& key) {
    const bool fails =
        operation == object_store::SimOperation::kGet && downloads && key.starts_with("chunks/");
    return fails ? object_store::SimOutcome::kError : object_store::SimOutcome::kSuccess;
  };
  const backup::Request request{.operation = backup::Operation::kRestoreTopic,
                                .time_ms = site_.client.wall_ms() - retention_ms * 3 / 4,
                                .allow_partial = false,
                                .topic = kTiered};
  env::Spawn(site_.client.executor(),
             RestoreTopic(&site_, request, &audit_, /*disturbed=*/true, &topic_restores_));
  site_.RunFor(100, 100);
  const auto has_ended = [this] { return topic_restores_ == 0; };
  site_.cluster.RunUntil(has_ended, absl::Seconds(30));
  faults_.SetStoreFaults(false);
  DOHLE_CHECK(site_.cluster.RunUntil(has_ended, absl::Hours(1)));
  return OkStatus();
}

Status Owner::RunFaults(Timeline& timeline) {
  const Cluster& cluster = site_.cluster;
  const bool arranges = audit_.timelines.size() == 1 && cluster.size() > 2;
  if (arranges && random_.Chance(0.5)) {
    DOHLE_RETURN_IF_ERROR(cluster.controllers() == 1 && random_.Chance(0.7) ? RunLaggingElection()
                                                                            : RunUncleanElection(timeline));
  } else if (arranges && random_.Chance(0.6)) {
    DOHLE_RETURN_IF_ERROR(RunChunkRemoval(timeline));
  }
  if (cluster.size() > 1 && cluster.options().flush_every_message && random_.Chance(0.7)) RunCommitBurst();
  if (random_.Chance(0.4)) {
    const bool tiered = random_.Chance(0.5);
    DOHLE_RETURN_IF_ERROR(LoseAllReplicas(site_.cluster, site_.client, faults_, random_, tiered));
  }
  // A slower network spreads the samples of a cut.
  if (random_.Chance(0.5)) site_.world.network().SetDelay(absl::Microseconds(20), absl::Milliseconds(10));
  faulty_ = true;
  faults_.Run();
  if (random_.Chance(0.8)) RunLongStoreFault();
  faulty_ = false;
  site_.world.network().SetDelay(absl::Microseconds(20), absl::Microseconds(500));
  return OkStatus();
}

Status Owner::Run(Timeline& timeline, bool with_faults) {
  clients_.emplace(site_.client_node.env(), site_.cluster.endpoints(), timeline, control_);
  DOHLE_RETURN_IF_ERROR(site_.Await("creating the topics", [this] { return clients_->SetUp(); }));
  if (timeline.topics.contains(kDiverging))
    DOHLE_RETURN_IF_ERROR(site_.Await("a deletion", [this] { return clients_->Delete(kDiverging); }));
  clients_->Start();
  DOHLE_RETURN_IF_ERROR(AwaitPoint());
  site_.RunFor(0, 3000);
  site_.cluster.SetWatch([this] { Watch(); });
  if (with_faults) DOHLE_RETURN_IF_ERROR(RunFaults(timeline));
  const auto commits = [&, since_ms = site_.client.wall_ms()]() -> env::Task<Status> {
    for (const Transaction& transaction : timeline.writes.transactions) {
      if (transaction.producer_id >= 0 && transaction.commit == CommitState::kAcknowledged &&
          transaction.commit_times.sent_ms > since_ms)
        co_return OkStatus();
    }
    co_return UnavailableError("no commit was acknowledged");
  };
  DOHLE_RETURN_IF_ERROR(site_.Await("a transaction", commits));
  DOHLE_RETURN_IF_ERROR(AwaitPoint());
  site_.RunFor(1000, 5000);
  site_.cluster.SetWatch(nullptr);
  DOHLE_CHECK(site_.cluster.RunUntil([this] { return topic_restores_ == 0; }, absl::Hours(1)));
  if (with_faults && random_.Chance(0.25)) DOHLE_RETURN_IF_ERROR(RunStalledRestore());
  // If the last call of Watch() has spawned restores, they have not started yet, and can meet the damage.
  if (with_faults && random_.Chance(0.5)) DOHLE_RETURN_IF_ERROR(RunPackDamage(site_, faults_, audit_));
  DOHLE_RETURN_IF_ERROR(site_.Await("reading the original", [&] { return ReadOriginal(&timeline); }));
  DOHLE_RETURN_IF_ERROR(AwaitPoint());
  CopyBucket();
  for (const BucketCopy& copy : std::exchange(bucket_copies_, {})) {
    for (int i = 0; i < kClonesOfEachCopy && audit_.violations.empty(); ++i)
      DOHLE_RETURN_IF_ERROR(Clone(copy, site_.cluster.options(), random_.Next(), audit_));
  }
  return OkStatus();
}

Status Owner::AwaitNoLeaks() {
  control_.stopping = true;
  const auto check =
      std::bind_front(&CheckNoLeaks, site_.cluster.bucket(), &site_.client, site_.client.wall_ms());
  DOHLE_RETURN_IF_ERROR(site_.cluster.Retry(site_.client.executor(), check, absl::Minutes(20)));
  ++audit_.counts.clean_buckets;
  return OkStatus();
}

// Adds the next owner, which restores the archive of the last one on the same prefix.
Status TakeOver(std::deque<Owner>& owners, Audit& audit) {
  Site& old = owners.back().site();
  Xoshiro& random = old.world.random();
  const bool last = owners.size() + 1 == kOwners;
  const int nodes = random.Chance(last ? 0.7 : 0.3) ? 1 : static_cast<int>(random.Between(2, 4));
  ClusterOptions options = Resized(old.cluster.options(), nodes, static_cast<int>(owners.size()) + 1, random);
  // A cluster that was believed to be lost can still be running.
  const bool survives = random.Chance(0.2);
  if (!survives) old.PowerOff();
  options.properties["dohle.restore.take.over.from"] = old.cluster.options().name;
  old.world.RunFor(survives || random.Chance(0.5) ? absl::Milliseconds(100)
                                                  : absl::Seconds(random.Between(115, 180)));
  env::Executor& planner = *old.world.AddNode(options.name + "-planner").env().executors.front();
  const PointChoice choice = survives ? PointChoice::kLastComplete : PointChoice::kComplete;
  DOHLE_ASSIGN_OR_RETURN(const int64_t point,
                         env::RunInWorld(old.world, planner,
                                         ChoosePoint(options.bucket.get(), choice, &random, &audit, &options))
                             .value());
  Owner& owner = owners.emplace_back(old.world, options, audit);
  owner.faults().Note(fmt::format("{} takes over from a {} cluster with {} nodes at point {}", options.name,
                                  survives ? "running" : "lost", nodes, point));
  DOHLE_ASSIGN_OR_RETURN(const Restored restored,
                         RestoreCluster(owner.site(), point, !survives && random.Chance(0.5), audit));
  old.PowerOff();
  ++audit.counts.takeovers;
  if (!audit.violations.empty()) return OkStatus();
  return owner.site().Await("reading the journal", [&]() -> env::Task<Status> {
    const auto store = options.bucket->NewClient();
    DOHLE_CO_ASSIGN_OR_RETURN(const auto history, co_await archive::History::Open(*store, nullptr));
    const auto& resets = history.state().window.resets;
    if (resets.size() != audit.timelines.size()) co_return DataLossError("it has {} resets", resets.size());
    const size_t used_numbers = audit.timelines.rbegin()->second.writes.transactions.size();
    Timeline next = ContinueFrom(audit.TimelineOf(point), restored);
    // The records of an abandoned timeline must not be mistaken for new ones.
    next.writes.transactions.resize(used_numbers);
    audit.timelines[resets.back().sequence] = std::move(next);
    co_return OkStatus();
  });
}

Status RunOwners(std::deque<Owner>& owners, Audit& audit, bool find_leaks) {
  Cluster& first = owners.front().site().cluster;
  for (size_t i = 0; i < first.size(); ++i) first.Start(i);
  while (audit.violations.empty()) {
    const bool last = owners.size() == kOwners;
    DOHLE_RETURN_IF_ERROR(owners.back().Run(audit.timelines.rbegin()->second, /*with_faults=*/!last));
    if (last) return find_leaks ? owners.back().AwaitNoLeaks() : OkStatus();
    if (audit.violations.empty()) DOHLE_RETURN_IF_ERROR(TakeOver(owners, audit));
  }
  return OkStatus();
}

}  // namespace
}  // namespace backups

RunResult RunBackupSeed(uint64_t seed, ClusterOptions options, QuietPeriods) {
  std::optional<WithoutRule> without;
  env::SimWorld world(seed);
  backups::Audit audit;
  audit.timelines.try_emplace(0);
  std::deque<backups::Owner> owners;
  options = WithPingsForMostSeeds(std::move(options), seed);
  owners.emplace_back(world, backups::WithBackup(std::move(options), world, without), audit);
  const Status status = backups::RunOwners(owners, audit, seed % kLeakSeedCycle == 1);
  RunResult result{.violations = audit.violations,
                   .trace = world.trace(),
                   .simulated = world.now().since_origin(),
                   .restores = audit.counts};
  if (!status.ok()) result.violations.emplace_back(Message(status));
  for (const auto& [sequence, timeline] : audit.timelines)
    std::ranges::copy(timeline.writes.violations, std::back_inserter(result.violations));
  result.violations.resize(std::min<size_t>(result.violations.size(), 10));
  for (backups::Owner& owner : owners) result.faults += owner.faults().log();
  result.summary = fmt::format("{} restores", audit.counts.total());
  return result;
}

}  // namespace dohle::sim
