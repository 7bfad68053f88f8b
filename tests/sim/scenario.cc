#include "tests/sim/scenario.h"

#include <fmt/format.h>

#include <array>
#include <memory>
#include <optional>
#include <utility>

#include "lib/kafka/loss.h"
#include "lib/kafka/messages/describe_configs_request.h"
#include "lib/kafka/messages/describe_configs_response.h"
#include "lib/kafka/messages/describe_quorum_request.h"
#include "lib/kafka/messages/describe_quorum_response.h"
#include "lib/kafka/messages/produce_response.h"
#include "lib/kafka/record_batch.h"
#include "lib/kafka/user_registry.h"
#include "tests/sim/admin.h"
#include "tests/sim/archive.h"
#include "tests/sim/checkers.h"
#include "tests/sim/cluster.h"
#include "tests/sim/consumer.h"
#include "tests/sim/faults.h"
#include "tests/sim/hostile_client.h"
#include "tests/sim/producer.h"
#include "tests/sim/quorum.h"
#include "tests/sim/reassigner.h"
#include "tests/sim/replicas.h"
#include "tests/sim/voters.h"

namespace dohle::sim {
namespace {

// The cluster must serve everything again within this time after the last fault. This allows for the session
// timeouts of lost group members, the timeouts of interrupted requests, and a restart.
const absl::Duration kServedAgainWithin = absl::Seconds(60);
// A clean shutdown must complete within this time, even if no controller responds.
const absl::Duration kStoppedWithin = absl::Seconds(60);
constexpr int kPartitionsOfTopic = 2;
constexpr int kProbe = 1000;  // The producer number of the records that probe for recovery.

// "orders" has flush.messages=1. "pairs" has two replicas, so min.insync.replicas requires both of them.
constexpr std::array<const char*, 3> kTopics{"orders", "plain", "pairs"};

const TopicPartition kMetadataPartition{"__cluster_metadata", PartitionIndex(0)};

class Run {
 public:
  Run(uint64_t seed, ClusterOptions options, QuietPeriods quiet)
      : world_(seed),
        quiet_periods_(quiet == QuietPeriods::kNowAndThen),
        power_cuts_(world_.random().Chance(0.5)),
        flush_every_message_(world_.random().Chance(0.4)),
        cluster_(world_, Drawn(options)),
        client_nodes_{&world_.AddNode("client-1"), &world_.AddNode("client-2")},
        hostile_node_(world_.AddNode("hostile")) {
    cluster_.SetWatch([this] { leaders_.SampleLeaders(cluster_); });
    history_.SetDurable("orders", true);
    history_.SetDurable("plain", flush_every_message_);
    history_.SetDurable("__consumer_offsets", flush_every_message_);
    history_.SetDurable("pairs", flush_every_message_);
    for (const char* topic : kTopics) {
      for (int i = 0; i < kPartitionsOfTopic; ++i) partitions_.push_back({topic, PartitionIndex(i)});
    }
  }
  ~Run() {
    // The clients' coroutines refer to members of this object, so they must be destroyed first.
    for (env::SimNode* node : client_nodes_) node->Crash(env::SimNode::CrashKind::kPower);
    hostile_node_.Crash(env::SimNode::CrashKind::kPower);
  }

  RunResult Execute();

 private:
  ClusterOptions Drawn(ClusterOptions options);
  env::Env& client(size_t i) { return client_nodes_[i % client_nodes_.size()]->env(); }
  void StartWorkload();
  void ChangeTempo();
  env::Task<void> SetUp();
  env::Task<void> VerifyCluster();
  env::Task<void> Probe(TopicPartition partition);
  env::Task<void> ReadAll(TopicPartition partition);
  env::Task<void> ReadCommitted(TopicPartition partition);
  env::Task<void> AwaitFullIsr();
  env::Task<void> AwaitVoters();
  env::Task<void> QueryQuorum();
  env::Task<void> CheckNoLossIsReported();
  bool ReplicasHaveAll();
  bool MetadataIsEverywhere();
  void AwaitReplicas(const std::function<bool()>& complete);
  void CompareReplicas();
  void CompareMetadata();
  RunResult Result(const Faults& faults);

  env::SimWorld world_;
  const bool quiet_periods_;
  const bool power_cuts_;
  const bool flush_every_message_;
  Cluster cluster_;
  const std::vector<env::SimNode*> client_nodes_;
  env::SimNode& hostile_node_;
  History history_;
  ClusterModel model_;
  Control control_;
  std::vector<TopicPartition> partitions_;
  std::vector<std::unique_ptr<Producer>> producers_;
  std::vector<std::unique_ptr<Consumer>> consumers_;
  std::unique_ptr<Admin> admin_;
  std::unique_ptr<Reassigner> reassigner_;  // Null if this run has no reassignments.
  std::unique_ptr<QuorumAdmin> quorum_admin_;
  std::unique_ptr<HostileClient> hostile_client_;
  std::unique_ptr<Client> looker_;
  QuorumLeaderChecker leaders_;
  int64_t metadata_high_watermark_ = -1;
  bool set_up_ = false;
  std::string step_ = "nothing";
  bool looked_ = false;
};

// Chooses the remaining cluster options from the seed.
ClusterOptions Run::Drawn(ClusterOptions options) {
  options.flush_every_message = flush_every_message_;
  // With this limit, the few records of a simulation are written back, and their writers must pause.
  if (world_.random().Chance(0.3)) options.properties.emplace("dohle.log.max.dirty.bytes", "8192");
  if (options.nodes < 2) return options;
  options.dynamic_quorum = world_.random().Chance(0.5);
  options.small_fetches = world_.random().Chance(0.3);
  options.long_idle_intervals = world_.random().Chance(0.5);
  if (options.nodes > 3 && world_.random().Chance(0.5)) options.controllers = 3;
  return options;
}

env::Task<void> Run::SetUp() {
  for (const char* name : kTopics) {
    NewTopic topic;
    topic.name = name;
    topic.partitions = kPartitionsOfTopic;
    if (topic.name == "orders") topic.configs["flush.messages"] = "1";
    if (topic.name == "pairs" && cluster_.size() > 1) topic.replication_factor = 2;
    for (;;) {
      auto created = co_await CreateTopic(looker_.get(), topic);
      if (created.ok()) {
        TopicModel& model = model_[topic.name];
        model.state = TopicModel::State::kPresent;
        model.partitions = kPartitionsOfTopic;
        model.id = *created;
        break;
      }
      co_await env::Sleep(absl::Milliseconds(100));
    }
  }
  set_up_ = true;
}

// Changes the produce rate at random times, because some bugs need bursts and others need idle periods.
void Run::ChangeTempo() {
  struct Tempo {
    uint64_t max_pause_ms;
    int64_t shortest_ms;
    int64_t longest_ms;
  };
  // The bursts are short. With a replication rule disabled, short bursts find a violation in three quarters
  // of the time that bursts of several seconds need.
  constexpr std::array<Tempo, 4> kTempi{
      Tempo{50, 50, 400}, {600, 200, 2000}, {3000, 500, 8000}, {10'000, 500, 8000}};
  const Tempo& tempo = kTempi[world_.random().Below(kTempi.size())];
  control_.max_pause_ms = tempo.max_pause_ms;
  world_.After(absl::Milliseconds(world_.random().Between(tempo.shortest_ms, tempo.longest_ms)),
               [this] { ChangeTempo(); });
}

void Run::StartWorkload() {
  const std::vector<env::Endpoint> brokers = cluster_.endpoints();
  ChangeTempo();
  int number = 0;
  for (const TopicPartition& partition : partitions_) {
    for (const bool idempotent : {true, true, false}) {
      env::Env& env = client(static_cast<size_t>(number));
      ProducerOptions options{number, partition, idempotent};
      producers_.push_back(std::make_unique<Producer>(env, brokers, history_, control_, options));
      env::Spawn(*env.executors.front(), producers_.back()->Run());
      ++number;
    }
  }
  for (int i = 0; i < 3; ++i) {
    env::Env& env = client(static_cast<size_t>(i));
    ConsumerOptions options{i, "readers", partitions_};
    consumers_.push_back(std::make_unique<Consumer>(env, brokers, history_, control_, options));
    env::Spawn(*env.executors.front(), consumers_.back()->Run());
  }
  hostile_client_ = std::make_unique<HostileClient>(hostile_node_.env(), brokers,
                                                    cluster_.controller_endpoints(), control_);
  env::Spawn(*hostile_node_.env().executors.front(), hostile_client_->Run());
  admin_ = std::make_unique<Admin>(client(0), brokers, control_, model_);
  env::Spawn(*client(0).executors.front(), admin_->Run());
  if (cluster_.size() > 1 && world_.random().Chance(0.5)) {
    ReassignerOptions options{partitions_, static_cast<int32_t>(cluster_.size())};
    reassigner_ = std::make_unique<Reassigner>(client(1), brokers, control_, options);
    env::Spawn(*client(1).executors.front(), reassigner_->Run());
  }
  if (cluster_.options().dynamic_quorum) {
    QuorumAdminOptions options;
    options.controllers = cluster_.controller_endpoints();
    // The quorum must keep a majority without the node that loses its disk, even if another voter is down.
    if (power_cuts_) options.fewest_voters = 4;
    quorum_admin_ = std::make_unique<QuorumAdmin>(client(1), brokers, control_, options);
    // It also restores the quorum at the end.
    env::Spawn(*client(1).executors.front(), quorum_admin_->Run());
  }
}

env::Task<void> Run::Probe(TopicPartition partition) {
  for (int64_t attempt = 0;; ++attempt) {
    SentBatch batch;
    batch.producer = kProbe;
    batch.partition = partition;
    batch.first = attempt;
    batch.count = 1;
    kafka::ProduceRequest request = ProduceRequestOf(batch, -1, -1, kafka::kNoSequence, looker_->wall_ms());
    const size_t sent = history_.Sent(batch);
    auto response = co_await looker_->Call<kafka::ProduceResponse>(RequestTarget::LeaderOf(partition),
                                                                   std::move(request), 12);
    if (response.ok()) {
      const auto& result = response->message.responses.at(0).partition_responses.at(0);
      looker_->Forget(RequestTarget::LeaderOf(partition));
      step_ = fmt::format("probing {}: {}", ToString(partition),
                          kafka::Name(kafka::ErrorFromCode(result.error_code)));
      if (result.error_code == 0) {
        history_.Acknowledged(sent, result.base_offset, looker_->now());
        co_return;
      }
    } else {
      step_ = fmt::format("probing {}: {}", ToString(partition), Message(response.status()));
    }
    co_await env::Sleep(absl::Milliseconds(200));
  }
}

env::Task<void> Run::ReadAll(TopicPartition partition) {
  FinalLog log;
  int64_t next = 0;
  for (;;) {
    auto fetched = co_await FetchFrom(looker_.get(), partition, next, 0);
    if (fetched.ok() && fetched->error == 0) {
      log.log_start_offset = fetched->log_start_offset;
      log.high_watermark = fetched->high_watermark;
      const int64_t requested = next;
      // Only a disk that has corrupted a batch explains an empty one.
      const bool may_be_empty = !fetched->gap && history_.DiskMayBeCorrupting(MonotonicTime());
      const auto skip_to = [&](int64_t end) {
        while (may_be_empty && next < end) log.records.push_back({next++, kEmptyOffset, looker_->now()});
      };
      for (ReadRecord& record : fetched->records) {
        skip_to(record.offset);
        next = record.offset + 1;
        log.records.push_back(std::move(record));
      }
      skip_to(fetched->next_offset);
      // A response can be empty while the broker downloads remote records.
      if (next >= log.high_watermark || (next == requested && cluster_.bucket() == nullptr)) break;
      step_ = fmt::format("reading {} at {}", ToString(partition), next);
      continue;
    }
    step_ = fmt::format("reading {} at {}: {}", ToString(partition), next,
                        fetched.ok() ? std::string(kafka::Name(kafka::ErrorFromCode(fetched->error)))
                                     : fetched.status().ToString());
    co_await env::Sleep(absl::Milliseconds(200));
  }
  history_.Final(partition, std::move(log));
}

env::Task<void> Run::ReadCommitted(TopicPartition partition) {
  for (;;) {
    const bool found = co_await FindCoordinator(looker_.get(), "readers");
    if (!found) {
      step_ = "finding the coordinator";
      co_await env::Sleep(absl::Milliseconds(200));
      continue;
    }
    const MonotonicTime asked_at = looker_->now();
    auto committed = co_await FetchCommitted(looker_.get(), "readers", partition);
    if (committed.ok()) {
      history_.SawCommitted({"readers", partition}, *committed, asked_at, looker_->now());
      co_return;
    }
    step_ = fmt::format("fetching the committed offset of {}: {}", ToString(partition),
                        Message(committed.status()));
    co_await env::Sleep(absl::Milliseconds(200));
  }
}

env::Task<void> Run::VerifyCluster() {
  const std::vector<TopicPartition> all = partitions_;
  for (const TopicPartition& partition : all) co_await Probe(partition);
  for (const TopicPartition& partition : all) co_await ReadAll(partition);
  for (const TopicPartition& partition : all) co_await ReadCommitted(partition);
  // The responding broker may lag behind the quorum, so a difference is only an error if it persists.
  for (;;) {
    const auto differences = co_await CompareWithModel(looker_.get(), &model_);
    if (differences.ok() && differences->empty()) break;
    step_ = differences.ok() ? differences->front()
                             : fmt::format("fetching metadata: {}", Message(differences.status()));
    co_await env::Sleep(absl::Milliseconds(200));
  }
  co_await AwaitVoters();
  co_await AwaitFullIsr();
  if (history_.power_cuts().empty()) co_await CheckNoLossIsReported();
  co_await QueryQuorum();
  looked_ = true;
}

// The faults of this workload leave an intact copy of every committed record, so any report is a false alarm.
env::Task<void> Run::CheckNoLossIsReported() {
  // A broker judges its findings within two checks after its replica is in sync.
  co_await env::Sleep(absl::Seconds(3));
  for (step_ = "listing the losses";;) {
    kafka::DescribeConfigsRequest request;
    request.resources.push_back({kafka::kUserRegistryResourceType, kafka::kLossesResourceName, std::nullopt});
    auto response =
        co_await looker_->Call<kafka::DescribeConfigsResponse>(RequestTarget::Any(), std::move(request), 4);
    if (response.ok() && response->message.results.at(0).error_code == 0) {
      for (const auto& entry : response->message.results[0].configs) {
        const kafka::Loss loss = kafka::ParseLoss(entry.value->view());
        // The administrator's other topics can have a single replica.
        if (std::ranges::count(kTopics, loss.topic) > 0)
          history_.Violation("false alarm: " + DescribeLoss(loss));
      }
      co_return;
    }
    co_await env::Sleep(absl::Milliseconds(200));
  }
}

// Waits until every controller is a voter again.
env::Task<void> Run::AwaitVoters() {
  if (quorum_admin_ == nullptr) co_return;
  for (;;) {
    const bool complete = co_await quorum_admin_->RepairStep();
    if (complete) co_return;
    step_ = "waiting for all controllers to be voters";
    co_await env::Sleep(absl::Milliseconds(500));
  }
}

// Waits until every replica of every partition is in sync again.
env::Task<void> Run::AwaitFullIsr() {
  for (;;) {
    const Status full = co_await CheckFullIsr(looker_.get());
    if (full.ok()) co_return;
    step_ = fmt::format("waiting for full ISRs: {}", Message(full));
    co_await env::Sleep(absl::Milliseconds(200));
  }
}

env::Task<void> Run::QueryQuorum() {
  for (;;) {
    kafka::DescribeQuorumRequest request;
    auto& topic = request.topics.emplace_back();
    topic.topic_name = std::string_view("__cluster_metadata");
    topic.partitions.emplace_back();
    auto response =
        co_await looker_->Call<kafka::DescribeQuorumResponse>(RequestTarget::Any(), std::move(request), 1);
    if (response.ok() && response->message.error_code == 0) {
      const auto& partition = response->message.topics.at(0).partitions.at(0);
      metadata_high_watermark_ = partition.high_watermark;
      if (partition.error_code == 0 && metadata_high_watermark_ > 0) co_return;
    }
    step_ = "describing the quorum";
    co_await env::Sleep(absl::Milliseconds(200));
  }
}

// Returns whether every replica has reached the high watermark of its partition's final log.
bool Run::ReplicasHaveAll() {
  for (const auto& [partition, log] : history_.final_logs()) {
    const std::vector<ReplicaLog> replicas = ReadReplicas(cluster_, partition);
    if (AllReach(replicas, log.high_watermark)) continue;
    step_ = fmt::format("waiting for the replicas of {} to reach offset {}", ToString(partition),
                        log.high_watermark);
    return false;
  }
  return true;
}

bool Run::MetadataIsEverywhere() {
  step_ =
      fmt::format("waiting for the metadata logs of all nodes to reach offset {}", metadata_high_watermark_);
  const std::vector<ReplicaLog> logs = ReadReplicas(cluster_, kMetadataPartition);
  return logs.size() == cluster_.size() && AllReach(logs, metadata_high_watermark_);
}

// Polls `complete` at intervals instead of after every event, because it reads all logs.
void Run::AwaitReplicas(const std::function<bool()>& complete) {
  const env::MonotonicTime end = world_.now() + kServedAgainWithin;
  while (!complete()) {
    if (world_.now() >= end)
      return history_.Violation("replication did not catch up after the faults ended: " + step_);
    world_.RunFor(absl::Milliseconds(200));
    cluster_.Supervise();
  }
}

void Run::CompareReplicas() {
  AwaitReplicas([this] { return ReplicasHaveAll(); });
  for (const auto& [partition, log] : history_.final_logs()) {
    const std::string difference = Difference(ReadReplicas(cluster_, partition), log.high_watermark);
    if (!difference.empty())
      history_.Violation(fmt::format("replicas of {} differ: {}", ToString(partition), difference));
  }
}

void Run::CompareMetadata() {
  AwaitReplicas([this] { return MetadataIsEverywhere(); });
  for (const std::string& difference :
       {Difference(ReadReplicas(cluster_, kMetadataPartition), metadata_high_watermark_),
        Difference(ReadSnapshots(cluster_))}) {
    if (!difference.empty()) history_.Violation("metadata differs: " + difference);
  }
  for (const std::string& violation : leaders_.violations()) history_.Violation(violation);
}

uint64_t Fingerprint(uint64_t hash, std::string_view text) {
  for (const char c : text) hash = (hash ^ static_cast<uint8_t>(c)) * 0x100000001b3;
  return hash;
}

RunResult Run::Result(const Faults& faults) {
  RunResult result;
  result.violations = Check(history_);
  result.tiering.chunk_reads = faults.chunk_reads();
  result.faults = faults.log();
  result.trace = world_.trace();
  result.simulated = world_.now() - env::MonotonicTime();
  size_t acknowledged = 0;
  for (const SentBatch& batch : history_.batches()) acknowledged += batch.base_offset ? 1 : 0;
  size_t read = 0;
  for (const auto& [partition, reads] : history_.reads()) read += reads.size();
  size_t committed = 0;
  for (const auto& [where, commits] : history_.commits()) committed += commits.size();
  for (const auto& [partition, log] : history_.final_logs()) {
    for (const ReadRecord& record : log.records) result.trace = Fingerprint(result.trace, record.value);
  }
  result.summary = fmt::format(
      "{} batches sent, {} acknowledged; {} records read, {} offsets committed; {} topics requested; {} "
      "hostile requests; {} power cuts{}{}{}{}{}",
      history_.batches().size(), acknowledged, read, committed, model_.size(),
      hostile_client_ ? hostile_client_->requests_sent() : 0, history_.power_cuts().size(),
      flush_every_message_ ? "; every message flushed" : "", reassigner_ ? "; reassignments" : "",
      cluster_.options().dynamic_quorum ? "; voters change" : "",
      cluster_.options().small_fetches ? "; small fetches" : "", power_cuts_ ? "; power is lost" : "");
  return result;
}

RunResult Run::Execute() {
  FaultOptions options;
  options.power_cuts = power_cuts_;
  options.power_victim = world_.random().Below(cluster_.size());
  options.replacement = power_cuts_ && cluster_.replaceable(options.power_victim);
  options.quiet_periods = quiet_periods_;
  Faults faults(world_, cluster_, history_, control_, {"client-1", "client-2"}, options);
  looker_ = std::make_unique<Client>(client(1), cluster_.endpoints(), "looker");
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.Start(i);
  env::Spawn(*client(1).executors.front(), SetUp());
  if (!cluster_.RunUntil([this] { return set_up_; }, kServedAgainWithin)) {
    history_.Violation("the new cluster did not become available");
    return Result(faults);
  }
  StartWorkload();
  faults.Run();
  world_.RunFor(absl::Seconds(1));
  control_.stopping = true;
  // One more crash tests that everything that was acknowledged survives recovery.
  faults.CrashAndRestart();
  if (!cluster_.RunUntil([this] { return control_.running == 0; }, kServedAgainWithin))
    history_.Violation(fmt::format("{} clients did not finish", control_.running));
  env::Spawn(*client(1).executors.front(), VerifyCluster());
  if (!cluster_.RunUntil([this] { return looked_; }, kServedAgainWithin))
    history_.Violation(fmt::format("the cluster did not recover after the faults ended: {}", step_));
  CompareReplicas();
  CompareMetadata();
  if (const Status clean = AwaitCleanBucket(cluster_, *looker_); !clean.ok())
    history_.Violation(fmt::format("the bucket is not clean: {}", Message(clean)));
  if (cluster_.longest_stop() > kStoppedWithin) {
    history_.Violation(
        fmt::format("a clean shutdown of a broker took {}", absl::FormatDuration(cluster_.longest_stop())));
  }
  return Result(faults);
}

}  // namespace

RunResult RunSeed(uint64_t seed, ClusterOptions options, QuietPeriods quiet) {
  return Run(seed, WithPingsForMostSeeds(std::move(options), seed), quiet).Execute();
}

}  // namespace dohle::sim
