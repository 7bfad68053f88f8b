#include "tests/sim/transactions/scenario.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>

#include "lib/base/testing/without_rule.h"
#include "tests/sim/admin.h"
#include "tests/sim/archive.h"
#include "tests/sim/faults.h"
#include "tests/sim/reassigner.h"
#include "tests/sim/transactions/checkers.h"
#include "tests/sim/transactions/copier.h"
#include "tests/sim/transactions/disruptor.h"
#include "tests/sim/transactions/inspector.h"
#include "tests/sim/transactions/writer.h"

namespace dohle::sim {
namespace {

constexpr int kWriterIds = 4;
constexpr int kSharedWriterIds = 2;  // Two writers use each of the first ids, and fence each other.
constexpr int kCopiers = 2;

// The features that only some runs have, because they exclude each other or hide other bugs.
struct Variant {
  explicit Variant(Xoshiro& random)
      : power_cuts(random.Chance(0.5)),
        compaction(random.Chance(0.3)),
        reuse_epochs(random.Chance(0.5)),
        feature_changes(random.Chance(0.25)),
        exhausted_epochs(random.Chance(0.25)),
        expiring_ids(random.Chance(0.3)),
        lossy_network(random.Chance(0.6)),
        reassignments(random.Chance(0.4)) {}

  std::string Describe() const {
    std::string text;
    for (const auto& [enabled, name] :
         {std::pair(power_cuts, "power cuts"), std::pair(compaction, "compaction"),
          std::pair(reuse_epochs, "reused epochs"), std::pair(feature_changes, "feature changes"),
          std::pair(exhausted_epochs, "exhausted epochs"), std::pair(expiring_ids, "expiring ids"),
          std::pair(lossy_network, "lossy network"), std::pair(reassignments, "reassignments")}) {
      if (enabled) text += fmt::format("; {}", name);
    }
    return text;
  }

  bool power_cuts;
  bool compaction;
  bool reuse_epochs;
  bool feature_changes;
  bool exhausted_epochs;
  bool expiring_ids;
  bool lossy_network;
  bool reassignments;
};

ClusterOptions TransactionCluster(ClusterOptions options, const Variant& variant, Xoshiro& random) {
  // A single node keeps its guarantees in a power cut only if it flushes.
  options.flush_every_message = options.nodes == 1 ? variant.power_cuts : random.Chance(0.2);
  options.small_fetches = random.Chance(0.2);
  options.long_idle_intervals = random.Chance(0.7);
  if (options.nodes > 3) options.controllers = 3;
  server::ConfigMap& properties = options.properties;
  properties["offsets.topic.num.partitions"] = fmt::format("{}", kWorkloadPartitions);
  properties["transaction.state.log.num.partitions"] = fmt::format("{}", kWorkloadPartitions);
  properties["transaction.state.log.replication.factor"] = fmt::format("{}", std::min(options.nodes, 3));
  properties["transaction.state.log.min.isr"] = fmt::format("{}", std::min(options.nodes, 2));
  properties["transaction.abort.timed.out.transaction.cleanup.interval.ms"] = "2000";
  if (variant.expiring_ids) {
    properties["transactional.id.expiration.ms"] = "4000";
    properties["transaction.remove.expired.transaction.cleanup.interval.ms"] = "3000";
  }
  if (variant.compaction) {
    properties["log.cleaner.backoff.ms"] = "3000";
    properties["log.cleaner.min.cleanable.ratio"] = "0.1";
  } else {
    // Some checkers need every record of __transaction_state.
    properties["log.cleaner.min.compaction.lag.ms"] = "864000000";
  }
  return options;
}

FaultOptions TransactionFaults(const Cluster& cluster, const Variant& variant, Xoshiro& random) {
  using env::DiskOp;
  FaultOptions options;
  options.power_cuts = variant.power_cuts;
  options.power_victim = random.Below(cluster.size());
  options.replacement = variant.power_cuts && cluster.replaceable(options.power_victim);
  options.misdirected_writes = false;
  options.disk_targets = {{"/data/input-*.log", DiskOp::kWrite},
                          {"/data/output-*.log", DiskOp::kWrite},
                          {"/data/__transaction_state-*.log", DiskOp::kWrite},
                          {"/data/__consumer_offsets-*.log", DiskOp::kWrite},
                          {"/data/*.txnindex", DiskOp::kAny},
                          {"/data/*.snapshot*", DiskOp::kAny},
                          {"/data/*", DiskOp::kSync}};
  options.duplicated_requests = {kafka::ApiKey::kAddPartitionsToTxn};
  // No broker can reject an old marker if the next transaction has the same epoch, unless the marker is
  // known to be of the second protocol version (KIP-1228). Feature level 0 cannot store that version.
  if (!variant.reuse_epochs && !variant.feature_changes)
    options.duplicated_requests.push_back(kafka::ApiKey::kWriteTxnMarkers);
  return options;
}

class TransactionRun {
 public:
  TransactionRun(uint64_t seed, ClusterOptions options, QuietPeriods quiet);
  ~TransactionRun() {
    // The clients' coroutines refer to members of this object, so they must be destroyed first.
    for (env::SimNode* node : client_nodes_) node->Crash(env::SimNode::CrashKind::kPower);
  }

  RunResult Execute();

 private:
  ClientContext Context(size_t i) {
    return {client_nodes_[i % client_nodes_.size()]->env(), cluster_.endpoints(), history_, control_};
  }
  FaultOptions DrawFaults(QuietPeriods quiet);
  env::Task<Status> TrySetUp();
  bool SetUp();
  void StartWorkload();
  void Verify();
  // Records a violation unless `status` is OK, and returns whether it is.
  bool Expect(std::string_view otherwise, const Status& status);
  RunResult Result();

  env::SimWorld world_;
  const Variant variant_;
  Cluster cluster_;
  const std::vector<env::SimNode*> client_nodes_;
  TransactionHistory history_;
  History fault_history_;
  Control control_;
  Faults faults_;
  Inspector inspector_;
  Client admin_;
  std::vector<TransactionalOptions> ids_;  // The writers' ids come before the copiers' ids.
  std::deque<TransactionWriter> writers_;
  std::deque<Copier> copiers_;
  std::optional<CommittedReader> reader_;
  std::optional<Reassigner> reassigner_;
};

TransactionRun::TransactionRun(uint64_t seed, ClusterOptions options, QuietPeriods quiet)
    : world_(seed),
      variant_(world_.random()),
      cluster_(world_, TransactionCluster(std::move(options), variant_, world_.random())),
      client_nodes_{&world_.AddNode("client-1"), &world_.AddNode("client-2")},
      faults_(world_, cluster_, fault_history_, control_, {"client-1", "client-2"}, DrawFaults(quiet)),
      inspector_(cluster_, Context(0)),
      admin_(client_nodes_[0]->env(), cluster_.endpoints(), kAdminClientId) {
  for (int i = 0; i < kWriterIds + kCopiers; ++i) {
    TransactionalOptions& id = ids_.emplace_back();
    id.transactional_id = fmt::format("{}-{}", i < kWriterIds ? "writer" : "copier", i);
    id.version2 = i % 2 == 0;
    id.reuse_epoch = variant_.reuse_epochs;
  }
  // This changes which ids share a coordinator with each other and with the group.
  for (TransactionalOptions& id : ids_) id.transactional_id += world_.random().Chance(0.5) ? "a" : "b";
}

FaultOptions TransactionRun::DrawFaults(QuietPeriods quiet) {
  FaultOptions options = TransactionFaults(cluster_, variant_, world_.random());
  options.quiet_periods = quiet == QuietPeriods::kNowAndThen;
  return options;
}

env::Task<Status> TransactionRun::TrySetUp() {
  const std::vector<std::string> names{kInputTopic, kOutputTopic, kCompactedTopic, kScratchTopic};
  for (const std::string& name : names) {
    NewTopic topic;
    topic.name = name;
    topic.partitions = name == kScratchTopic ? 1 : kWorkloadPartitions;
    if (name == kCompactedTopic) topic.configs["cleanup.policy"] = "compact";
    const StatusOr<Uuid> created = co_await CreateTopic(&admin_, topic);
    if (!created.ok() && !absl::IsAlreadyExists(created.status())) co_return created.status();
  }
  const std::vector<RequestTarget> coordinators{RequestTarget::CoordinatorOf(kCopierGroup),
                                                RequestTarget::TransactionCoordinatorOf("any")};
  for (const RequestTarget& coordinator : coordinators) {
    const StatusOr<env::Endpoint> found = co_await admin_.LookUpCoordinator(coordinator);
    if (!found.ok()) co_return found.status();
  }
  bool succeeded = co_await SetTransactionVersion(&admin_, 2);
  if (!succeeded) co_return MakeStatus(StatusCode::kUnavailable, "transaction.version cannot be set");
  for (size_t i = 0; variant_.exhausted_epochs && i < ids_.size(); ++i) {
    const auto epoch = static_cast<int16_t>(INT16_MAX - world_.random().Between(1, 12));
    succeeded = co_await StoreEpoch(&admin_, ids_[i].transactional_id,
                                    static_cast<int64_t>(1'000'000'000 + i), epoch);
    if (!succeeded) co_return MakeStatus(StatusCode::kUnavailable, "an epoch cannot be stored");
  }
  co_return OkStatus();
}

bool TransactionRun::SetUp() {
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.Start(i);
  if (!Expect("the new cluster did not become available", inspector_.Retry([this] { return TrySetUp(); })))
    return false;
  if (!variant_.exhausted_epochs) return true;
  // The coordinators must load the epochs that were stored for them.
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.RestartCleanly(i, absl::ZeroDuration());
  cluster_.RunUntil([] { return false; }, absl::Seconds(1));
  return Expect("the new cluster did not restart", inspector_.AwaitNoOpenTransactions());
}

void TransactionRun::StartWorkload() {
  const auto spawn = [](const ClientContext& context, env::Task<void> task) {
    env::Spawn(*context.env.executors.front(), std::move(task));
  };
  for (size_t i = 0; i < kWriterIds + kSharedWriterIds; ++i) {
    const ClientContext context = Context(i / 2 + i / kWriterIds);
    spawn(context, writers_.emplace_back(context, ids_[i % kWriterIds]).Run());
  }
  for (size_t i = 0; i < kCopiers; ++i)
    spawn(Context(i), copiers_.emplace_back(Context(i), ids_[kWriterIds + i]).Run());
  spawn(Context(1), reader_.emplace(Context(1), "reader").Run());
  spawn(Context(0), Disrupt(Context(0), variant_.feature_changes));
  if (variant_.lossy_network) world_.network().set_loss_chance(0.05);
  if (!variant_.reassignments || cluster_.size() == 1) return;
  const ReassignerOptions options{PartitionsOf({kInputTopic, kCompactedTopic, kOffsetsTopic, kStateTopic}),
                                  static_cast<int32_t>(cluster_.size())};
  spawn(Context(1), reassigner_.emplace(Context(1).env, cluster_.endpoints(), control_, options).Run());
}

bool TransactionRun::Expect(std::string_view otherwise, const Status& status) {
  if (!status.ok()) history_.violations.push_back(fmt::format("{}: {}", otherwise, Message(status)));
  return status.ok();
}

void TransactionRun::Verify() {
  // The transactions must end without help. A new producer or a restart would hide a stuck coordinator.
  bool recovered = Expect("a transaction hangs after the faults ended", inspector_.AwaitNoOpenTransactions());
  for (const TransactionalOptions& id : ids_)
    recovered = recovered && Expect(id.transactional_id + " is unusable after the faults ended",
                                    inspector_.CommitProbe(id));
  if (recovered) {
    // One more crash makes the replicas recover their indexes and their producer state.
    faults_.CrashAndRestart();
    Expect("no transaction commits after the last crash", inspector_.CommitProbe(ids_.front()));
    Expect("a transaction hangs after the last crash", inspector_.AwaitNoOpenTransactions());
  }
  Expect("the final state cannot be read", inspector_.RecordFinalState(variant_.compaction));
  Expect("the bucket is not clean", AwaitCleanBucket(cluster_, admin_));
}

RunResult TransactionRun::Result() {
  RunResult result;
  result.violations = CheckTransactions(history_);
  result.tiering.chunk_reads = faults_.chunk_reads();
  result.faults = faults_.log();
  result.trace = world_.trace();
  result.simulated = world_.now() - env::MonotonicTime();
  std::map<CommitState, int> commits;
  int copies = 0;
  for (const Transaction& transaction : history_.transactions) {
    ++commits[transaction.commit];
    if (transaction.consumed && transaction.commit == CommitState::kAcknowledged) ++copies;
  }
  std::set<int64_t> producer_ids;
  for (const Transaction& transaction : history_.transactions) producer_ids.insert(transaction.producer_id);
  result.summary = fmt::format(
      "{} transactions committed ({} with offsets), {} refused, {} in doubt, {} aborted or abandoned; {} "
      "producer ids; {} reads{}",
      commits[CommitState::kAcknowledged], copies, commits[CommitState::kRefused],
      commits[CommitState::kUnknown], commits[CommitState::kNotRequested], producer_ids.size(),
      history_.reads.size(), variant_.Describe());
  return result;
}

RunResult TransactionRun::Execute() {
  if (!SetUp()) return Result();
  StartWorkload();
  faults_.Run();
  world_.network().set_loss_chance(0);
  control_.stopping = true;
  if (cluster_.RunUntil([this] { return control_.running == 0; }, absl::Minutes(5))) {
    Verify();
  } else {
    history_.violations.push_back(fmt::format("{} clients did not finish", control_.running));
  }
  return Result();
}

}  // namespace

RunResult RunTransactionSeed(uint64_t seed, ClusterOptions options, QuietPeriods quiet) {
  // No fault of this workload destroys a marker, so that abort could only hide a hanging transaction from the checkers.
  const WithoutRule without(RuleId::abort_unmarked_transactions);
  return TransactionRun(seed, WithPingsForMostSeeds(std::move(options), seed), quiet).Execute();
}

}  // namespace dohle::sim
