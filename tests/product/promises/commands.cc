#include "tests/product/promises/commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <deque>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>

#include "broker/storage/files/checkpoint_file.h"
#include "operator/api/decode.h"
#include "operator/k8s/object.h"
#include "tests/product/checks.h"
#include "tests/product/promises/administrator.h"
#include "tests/product/promises/application.h"
#include "tests/product/promises/checker.h"
#include "tests/product/promises/copies.h"
#include "tests/product/promises/fault_model.h"
#include "tests/product/promises/reader.h"
#include "tests/product/promises/standby.h"
#include "tests/sim/consumer.h"

namespace dohle::product::promises {
namespace {

// A healthy Cluster must complete each step of a command within this time, unless the step is a restore.
constexpr absl::Duration kStepLimit = absl::Minutes(2);
constexpr absl::Duration kRestoreLimit = absl::Minutes(4);
constexpr absl::Duration kScanInterval = absl::Seconds(20);
// The time that the brokers get to publish a lag that no longer changes.
constexpr absl::Duration kLagSettles = absl::Seconds(10);
// The time that the cluster gets to report a damaged object after a verification has met it.
constexpr absl::Duration kDamageNoticed = absl::Seconds(30);
// The time for which a restarted operator waits for the Lease of its predecessor.
constexpr absl::Duration kLeaseWait = absl::Seconds(15);
// The status rounds the time of a restore point up to a whole second, so the point can be this much older.
constexpr int64_t kPointRoundingMs = 999;

int Number(const std::string& word) { return std::atoi(word.c_str()); }

bool SilencesOperator(const Fault& fault) {
  return fault.kind == FaultKind::kApiOutage || fault.kind == FaultKind::kApiErrors ||
         fault.kind == FaultKind::kStopOperator || fault.target == "operator" || fault.argument == "operator";
}

// Appends the values that `page` has for the lag of the reading's group and partition.
void AddPublishedLag(std::string_view page, LagReading& reading) {
  const std::array labels{fmt::format("consumergroup=\"{}\"", reading.group),
                          fmt::format("topic=\"{}\"", reading.partition.topic),
                          fmt::format("partition=\"{}\"", reading.partition.partition.value())};
  constexpr std::string_view kSeries = "\nkafka_consumergroup_lag{";
  for (size_t at = page.find(kSeries); at != std::string_view::npos; at = page.find(kSeries, at + 1)) {
    const std::string line(page.substr(at, page.find('\n', at + 1) - at));
    if (std::ranges::all_of(labels,
                            [&](const std::string& label) { return line.find(label) != std::string::npos; }))
      reading.published.push_back(std::strtod(line.c_str() + line.rfind(' '), nullptr));
  }
}

class Observer {
 public:
  explicit Observer(Script& script)
      : script_(script),
        world_(script.world()),
        env_(world_.ClientEnv("auditor")),
        client_(env_, world_.Bootstrap(), "auditor", sim::ClientKind::kDefault),
        administrator_(script, "main", history_, [this] { KillApplications(); }),
        standby_(script, history_, running_) {
    history_.began_ms = NowMs();
  }

  Status Produce(const Step& step);
  Status CheckRecords(const Step& step);
  Status StartApplication(const Step& step);
  Status SetLoad(const Step& step);
  Status SetGroupStopped(const std::string& topic, bool stopped);
  Status WriteBack() {
    for (const std::shared_ptr<Volume>& volume : world_.volumes()) volume->disk->SyncAll();
    written_back_ms_ = NowMs();
    return OkStatus();
  }
  Status FailZone(const Step& step);
  Status Recover();
  Status RecreateCluster() {
    if (!running_.empty()) history_.disturbances.push_back({NowMs()});
    return administrator_.RecreateCluster();
  }
  Status Audit();
  Status Restore(const Step& step);
  Status Finish();
  // Skips every later fault that would leave the first tier of the fault model.
  Status StayInFirstTier() {
    stays_in_first_tier_ = true;
    world_.SetFaultFilter([this](const Fault& fault) { return model_.TierAfter(fault) == Tier::kFirst; });
    return OkStatus();
  }
  // Makes Finish() fail if a client has paused for this long without a fault.
  void set_pause_limit(absl::Duration limit) { pause_limit_ = limit; }

  void OnFault(const Fault& fault, bool done);
  void Observe();
  // Records the plan of a restart, which can begin and end between two samples of the status.
  void OnChange(const Object& before, const Object& after);
  Standby& standby() { return standby_; }

 private:
  int64_t NowMs() const { return env_.clock.WallTimeMs(); }
  Status Await(const std::function<env::Task<Status>()>& attempt) {
    return Retry(world_, env_, kStepLimit, attempt);
  }
  // A Cluster can look healthy before it has reported the loss from an earlier fault, which must then be acknowledged.
  Tier TierOfRecovery() const {
    const bool may_report = model_.weakest_tier() != Tier::kFirst || model_.looks_like_power_cut();
    return std::max(model_.tier(), may_report ? Tier::kUnflushed : Tier::kFirst);
  }
  void ObserveCluster();
  void ObserveOnlyController();
  void ObserveTopic(const std::string& name);
  Copies FindCopies() const;
  void Launch(ApplicationOptions options);
  void KillApplications();
  Status AwaitApplications();
  // Starts the killed applications and the stopped groups, and waits until all clients work.
  Status ResumeApplications();
  // Returns the client for a word such as "orders" or "standby/orders", and removes the prefix from `topic`.
  sim::Client* ClientFor(std::string& topic) {
    return standby_.Claims(topic) ? &standby_.client() : &client_;
  }
  StatusOr<std::vector<Scan>> ReadSettled(const std::string& topic);
  env::Task<void> ScanRepeatedly(std::string topic);
  env::Task<Status> MeasureLag(Scan scan);
  env::Task<Status> CheckAbortedOffsets(std::string topic);
  // Fails the scenario if the Cluster stays Ready while a partition has too few in-sync replicas for writes.
  void CheckReadiness();
  // Counts the unread records again wherever the published lag is lower, because retention or compaction may have
  // removed some of them between the first count and the scrape.
  Status RecountUnreadRecords();
  // Lets a new group read the topic `name`, which was restored from `source`.
  Status Replay(const std::string& source, const std::string& name);
  Status CheckFinalState();

  Script& script_;
  World& world_;
  env::Env& env_;
  History history_;
  FaultModel model_{world_};
  absl::Duration pause_limit_ = absl::InfiniteDuration();
  sim::Client client_;
  Administrator administrator_;
  std::deque<Application> applications_;  // It includes the killed ones, whose coroutines may still run.
  std::map<std::string, Application*> running_;
  Standby standby_;
  bool stays_in_first_tier_ = false;
  bool killed_ = false;
  bool reading_ = false;  // Whether ReadSettled() is in progress.
  Object cluster_;
  std::map<std::string, Object> topics_;
  bool stopped_on_purpose_ = false;
  // The complete points that the status has named while clients ran.
  std::vector<int64_t> restore_points_ms_;
  int restores_ = 0;
  int64_t written_back_ms_ = 0;  // It is 0 if a fault may have destroyed durable copies since then.
  int64_t readiness_was_true_ms_ = kNever;  // The last time at which CheckReadiness() had no objection.
  size_t faults_before_ = 0;
  int64_t operator_back_ms_ = 0;  // When the operator gets the Lease again after its last crash.
  Copies copies_before_fault_;
};

Status Observer::Produce(const Step& step) {
  const std::string& last = step.words.back();
  const bool has_option = last.find('=') != std::string::npos;
  const auto bytes = static_cast<size_t>(last.starts_with("bytes=") ? Number(last.substr(6)) : 0);
  const std::string key = last.starts_with("key=") ? last.substr(4) : "";
  std::string topic = step.words[0];
  sim::Client* client = ClientFor(topic);
  for (int i = 0; i < Number(step.words[1]); ++i) {
    const int32_t turn = std::ssize(step.words) - has_option > 2 ? Number(step.words[2]) : i;
    DOHLE_RETURN_IF_ERROR(
        Await([client, topic, turn, bytes, key] { return WriteOne(client, topic, turn, bytes, key); }));
  }
  return OkStatus();
}

StatusOr<std::vector<Scan>> Observer::ReadSettled(const std::string& topic) {
  const int64_t began_ms = NowMs();
  const auto scans = std::make_shared<std::vector<Scan>>();
  reading_ = true;
  std::string name = topic;
  sim::Client* client = ClientFor(name);
  const Status read = Await([client, name, scans] { return ScanTopic(client, name, scans); });
  reading_ = false;
  if (!read.ok()) return UnavailableError("The topic {} cannot be read: {}", topic, Message(read));
  // A partition that has disappeared counts as empty.
  for (auto index = static_cast<int32_t>(scans->size()); index < history_.topics[topic].partitions; ++index)
    scans->push_back(
        {.partition = {topic, PartitionIndex(index)}, .began_ms = began_ms, .ended_ms = NowMs()});
  for (Scan& scan : *scans) scan.settled = true;
  return *scans;
}

Status Observer::CheckRecords(const Step& step) {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<Scan> scans, ReadSettled(step.words[0]));
  int64_t count = 0;
  for (const Scan& scan : scans) count += std::ssize(scan.records);
  return count == Number(step.words[1]) ? OkStatus() : UnavailableError("The topic has {} records.", count);
}

env::Task<void> Observer::ScanRepeatedly(std::string topic) {
  sim::Client client(env_, world_.Bootstrap(), "scanner", sim::ClientKind::kDefault);
  for (;;) {
    co_await env::Sleep(kScanInterval);
    for (int32_t i = 0; i < history_.topics[topic].partitions; ++i) {
      const TopicPartition partition{topic, PartitionIndex(i)};
      StatusOr<Scan> scan = co_await ScanPartition(&client, partition);
      if (scan.ok()) history_.scans.push_back(*std::move(scan));
      if (absl::IsDataLoss(scan.status()))
        history_.failures.push_back(
            {std::string(Message(scan.status())), NowMs(), kafka::ErrorCode::kCorruptMessage});
    }
  }
}

void Observer::Launch(ApplicationOptions options) {
  Application*& running = running_[options.topic];
  running = &applications_.emplace_back(world_.ClientEnv("application"), world_.Bootstrap(), history_,
                                        std::move(options), static_cast<int>(applications_.size()));
  running->Start();
}

void Observer::KillApplications() {
  for (const auto& [topic, application] : running_) application->Kill();
  killed_ = true;
  restore_points_ms_.clear();
}

Status Observer::AwaitApplications() {
  const int64_t since_ms = NowMs();
  for (const auto& entry : running_) {
    if (!world_.RunUntil([&] { return entry.second->WorksSince(since_ms); }, kStepLimit))
      return UnavailableError("The clients of {} do not work, although the Cluster was healthy.",
                              entry.first);
  }
  return OkStatus();
}

Status Observer::StartApplication(const Step& step) {
  DOHLE_ASSIGN_OR_RETURN(ApplicationOptions options, ParseApplication(step.words));
  if (standby_.Claims(options.topic)) return standby_.StartLocalClients(options);
  if (running_.contains(options.topic)) return InvalidArgumentError("The topic already has clients.");
  model_.Start();
  ObserveTopic(options.topic);
  if (options.group != GroupKind::kNone)
    history_.groups[options.topic] = {options.topic, options.group == GroupKind::kShare};
  Launch(options);
  env::Spawn(client_.executor(), ScanRepeatedly(options.topic));
  const Application& application = *running_.at(options.topic);
  if (!world_.RunUntil([&] { return application.HasStarted(); }, kStepLimit))
    return UnavailableError("The clients of {} do not start.", options.topic);
  if (options.group != GroupKind::kNone) history_.groups[options.topic].from_ms = NowMs();
  return OkStatus();
}

Status Observer::SetLoad(const Step& step) {
  if (!running_.contains(step.words[0]) || Number(step.words[1]) < 1)
    return InvalidArgumentError("`load` needs a topic with clients, and a positive number.");
  running_.at(step.words[0])->SetLoad(Number(step.words[1]));
  return OkStatus();
}

Status Observer::SetGroupStopped(const std::string& topic, bool stopped) {
  const auto group = history_.groups.find(topic);
  if (group == history_.groups.end() || group->second.is_share_group)
    return InvalidArgumentError("The topic {} has no consumer group.", topic);
  std::vector<GroupStop>& stops = group->second.stops;
  if (stopped == (!stops.empty() && stops.back().until_ms == kNever)) return OkStatus();
  if (stopped) {
    stops.push_back({NowMs()});
    running_.at(topic)->StopGroup();
  } else {
    stops.back().until_ms = NowMs();
    running_.at(topic)->StartGroup();
  }
  return OkStatus();
}

Copies Observer::FindCopies() const {
  Copies copies;
  for (const std::shared_ptr<Volume>& volume : world_.volumes()) {
    if (!volume->destroyed && !IsPartOf(volume->claim, kStandby))
      copies.AddVolume(FilesOf(*volume->disk, "*.log"));
  }
  return copies;
}

// Returns true if the batch at `offset` is the last one of `partition`, and no volume's recovery point is above it.
bool IsUnflushedEnd(World& world, const Copies& copies, const TopicPartition& partition, int64_t offset) {
  const auto next = copies.batches.upper_bound({partition, offset});
  if (next != copies.batches.end() && next->first == partition) return false;
  for (const std::shared_ptr<Volume>& volume : world.volumes()) {
    if (volume->destroyed || IsPartOf(volume->claim, kStandby)) continue;
    for (const auto& [path, text] : FilesOf(*volume->disk, "*/recovery-point-offset-checkpoint")) {
      const auto points = storage::ParseOffsetCheckpoint(text).value_or(storage::OffsetCheckpoint());
      if (points.contains(partition) && points.at(partition).value() > offset) return false;
    }
  }
  return true;
}

void Observer::OnFault(const Fault& fault, bool done) {
  if (fault.kind == FaultKind::kRestartOperator)
    operator_back_ms_ = NowMs() + absl::ToInt64Milliseconds(kLeaseWait);
  if (!done) faults_before_ = world_.faults().size();
  const bool has_target = !done || world_.faults().size() > faults_before_;
  done ? model_.AfterFault(has_target) : model_.BeforeFault(fault);
  // The operator's own restarts must not affect any client, and neither must the faults of the standby.
  if (!has_target || running_.empty() || fault.kind == FaultKind::kRestartOperator || SparesSource(fault))
    return;
  if (fault.kind == FaultKind::kCorruptFiles)
    history_.first_corruption_ms = std::min(history_.first_corruption_ms, NowMs());
  if (done) history_.disturbances.push_back({NowMs(), kNever, SilencesOperator(fault)});
  if (done && EndangersVolumes(fault.kind) && fault.kind != FaultKind::kPowerCut) written_back_ms_ = 0;
  BucketDamage& bucket = administrator_.bucket_damage();
  if (DamagesObjects(fault.kind))
    return done ? bucket.AfterFault(FindCopies(), NowMs()) : bucket.BeforeFault();
  const bool in_place = fault.kind == FaultKind::kPowerCut || fault.kind == FaultKind::kRemoveFiles ||
                        fault.kind == FaultKind::kCorruptFiles;
  if (!in_place && fault.kind != FaultKind::kEmptyDisk && fault.kind != FaultKind::kLoseNode) return;
  if (!done) {
    copies_before_fault_ = FindCopies();
    return;
  }
  if (model_.tier() == Tier::kFirst) return;
  history_.first_tier_until_ms = std::min(history_.first_tier_until_ms, written_back_ms_);
  Destruction destruction = Compare(copies_before_fault_, FindCopies());
  if (destruction.first_offsets.empty()) return;
  destruction.at_ms = NowMs();
  // A Node that is lost also loses its power.
  destruction.power_cut = fault.kind == FaultKind::kPowerCut || fault.kind == FaultKind::kLoseNode;
  destruction.in_place = in_place || destruction.power_cut;
  for (const auto& [partition, offset] : destruction.first_offsets) {
    if (fault.kind == FaultKind::kCorruptFiles &&
        IsUnflushedEnd(world_, copies_before_fault_, partition, offset))
      destruction.torn_ends.insert(partition);
  }
  destruction.durable_ms = written_back_ms_;
  destruction.point_ms = bucket.has_occurred() ? 0 : administrator_.backup().last_point_ms;
  std::string text = "The fault has destroyed the last copies of batches:";
  for (const auto& [partition, offset] : destruction.first_offsets)
    text += fmt::format(" {} from offset {}", ToString(partition), offset);
  world_.Note(text);
  history_.destructions.push_back(std::move(destruction));
}

void Observer::ObserveTopic(const std::string& name) {
  TopicSettings& settings = history_.topics[name];
  const Object topic = world_.Get("Topic", name);
  if (topic == nullptr || std::exchange(topics_[name], topic) == topic) return;
  const api::TopicSpec spec = api::DecodeTopicSpec(*topic).value;
  for (const auto& [key, value] : spec.config) {
    if (key == "retention.ms" && Number(value) > 0)
      settings.retention_ms = std::min<int64_t>(settings.retention_ms, Number(value));
    settings.compacted |= key == "cleanup.policy" && value == "compact";
    settings.tiered |= key == "remote.storage.enable" && value == "true";
  }
  const auto group = history_.groups.find(name);
  if (group == history_.groups.end()) return;
  std::set<int32_t> waiting;
  for (const k8s::Json& entry : k8s::FindList(*topic, "status.keyOrder.waiting")) {
    if (k8s::FindString(entry, "group") == name) waiting.insert(Number(ValueAt(entry, "partition")));
  }
  std::vector<WaitingSample>& samples = group->second.waiting;
  if (samples.empty() || samples.back().partitions != waiting)
    samples.push_back({NowMs(), std::move(waiting)});
}

void Observer::ObserveCluster() {
  const Object cluster = world_.Get("Cluster", "main");
  if (std::exchange(cluster_, cluster) == cluster) return;
  const api::ClusterStatus status = cluster ? api::DecodeClusterStatus(*cluster) : api::ClusterStatus();
  const api::Condition* degraded = api::FindCondition(status.conditions, "Degraded");
  // The condition FaultTolerant also covers zones, but a risk to a zone excuses nothing after the failure of one
  // broker.
  const bool tolerant = status.fault_tolerance.topics_at_risk == api::Observed<int64_t>(0);
  history_.statuses.push_back(
      {.at_ms = NowMs(),
       .claims_health = IsTrue(status, "Ready") && !IsTrue(status, "Degraded"),
       .fault_tolerant = tolerant,
       .records_lost = IsTrue(status, "RecordsLost"),
       .all_volumes_lost = degraded != nullptr && degraded->reason == "AllVolumesLost",
       .busy = !status.plan.empty() || !IsTrue(status, "Ready")});
  if (status.backup && status.object_storage &&
      status.backup->last_point_ms > administrator_.backup().last_point_ms) {
    administrator_.OnBackup(*status.backup, status.object_storage->owner);
    if (!killed_) restore_points_ms_.push_back(status.backup->last_point_ms);
  }
  // The cluster may learn of a damaged object only from a read, so the administrator keeps watching.
  for (const api::Condition& condition : status.conditions) {
    if (reading_) administrator_.bucket_damage().FollowAdvice(condition.message);
  }
  if (cluster && k8s::FindString(*cluster, "spec.objectStorage.url").ends_with("/wrong") &&
      (history_.wrong_buckets.empty() || history_.wrong_buckets.back().until_ms != kNever))
    history_.wrong_buckets.push_back({NowMs()});
  // A user who stops the Cluster expects an outage. So does one who breaks a broker on which a topic depends.
  const bool broken = cluster && k8s::FindString(*cluster, "spec.image").ends_with(":broken");
  const bool stopped = !cluster || k8s::FindBool(*cluster, "spec.hibernated", false);
  if (!std::exchange(stopped_on_purpose_, stopped || broken) && (stopped || (broken && !tolerant)))
    history_.disturbances.push_back({NowMs() - 1000});
}

void Observer::OnChange(const Object& before, const Object& after) {
  if (after != nullptr || history_.statuses.empty()) return;
  const std::string name = k8s::NameOf(*before).name;
  const std::string kind = k8s::FindString(*before, "kind");
  // A Service that a user deletes returns with another address, while clients keep the old one in their DNS caches.
  constexpr int64_t kDnsCacheMs = 30'000;
  if (kind == "Service" && name == "main-bootstrap")
    history_.disturbances.push_back({NowMs(), NowMs() + kDnsCacheMs});
  if (kind != "Pod" || !IsPartOf(name, "main")) return;
  StatusSample sample = history_.statuses.back();
  sample.at_ms = NowMs();
  sample.busy = true;
  history_.statuses.push_back(sample);
  // Only the operator creates a Pod again, so its crash does affect the clients of a broker that a drain evicts, and
  // those of a node that the cluster cannot spare.
  const Object node = world_.Get("Node", std::string(k8s::FindString(*before, "spec.nodeName")));
  const bool is_evicted = node != nullptr && k8s::FindBool(*node, "spec.unschedulable", false);
  if (NowMs() < operator_back_ms_ && (is_evicted || model_.placement().NeverSpares(NodeOfName(name))))
    history_.disturbances.push_back({NowMs(), kNever, /*silences_operator=*/true});
}

// A drain that leaves the only controller without a Node interrupts the quorum, and the operator cannot end that.
void Observer::ObserveOnlyController() {
  const Object pod = world_.Get("Pod", "main-controller-1000");
  if (pod == nullptr || model_.placement().voters.size() != 1 ||
      ValueAt(*pod, "status.conditions[type=PodScheduled].message").find("were unschedulable") ==
          std::string::npos)
    return;
  history_.disturbances.push_back({NowMs(), NowMs()});
}

void Observer::CheckReadiness() {
  const auto is_silent = [](const FaultRecord& record) {
    return !record.ended && SilencesOperator(record.fault);
  };
  const std::optional<std::string> partition = FindUnwritablePartition(model_.placement());
  if (!partition || cluster_ == nullptr || k8s::ReadyStatus(*cluster_) != "True" ||
      NowMs() < operator_back_ms_ || std::ranges::any_of(world_.faults(), is_silent)) {
    readiness_was_true_ms_ = NowMs();
  } else if (NowMs() - readiness_was_true_ms_ > kMaxFalseReadinessMs) {
    world_.Fail(
        fmt::format("The status hides an outage: the Cluster is Ready, but {} refuses writes.", *partition));
  }
}

void Observer::Observe() {
  if (running_.empty()) return;
  ObserveCluster();
  ObserveOnlyController();
  CheckReadiness();
  for (const auto& [topic, application] : running_) {
    ObserveTopic(topic);
    application->Collect();
  }
}

Status Observer::FailZone(const Step& step) {
  const Object cluster = world_.Get("Cluster", "main");
  if (cluster == nullptr) return FailedPreconditionError("The Cluster main does not exist.");
  const api::ClusterStatus status = api::DecodeClusterStatus(*cluster);
  const Status failed = script_.Run(fmt::format("{} {}\n", step.words[1], step.words[0]));
  if (!failed.ok()) return stays_in_first_tier_ ? OkStatus() : failed;
  for (const api::ZoneStatus& zone : status.fault_tolerance.zones) {
    if (zone.name != step.words[0] || zone.survives_loss != api::Observed(true)) continue;
    world_.Note("The status has claimed that the Cluster survives this.");
    world_.RunFor(absl::Seconds(1));
    return AwaitApplications();
  }
  return OkStatus();
}

Status Observer::ResumeApplications() {
  if (std::exchange(killed_, false)) {
    for (const auto& entry : running_) Launch(entry.second->options());
    // A new group needs its first commit, without which it resumes at the end after any outage.
    for (const auto& entry : running_)
      world_.RunUntil([&] { return entry.second->HasStarted(); }, kStepLimit);
  }
  for (const auto& [topic, group] : history_.groups) {
    if (!group.stops.empty()) DOHLE_RETURN_IF_ERROR(SetGroupStopped(topic, false));
  }
  return AwaitApplications();
}

Status Observer::Recover() {
  world_.EndAll();
  const int64_t began_ms = NowMs();
  DOHLE_RETURN_IF_ERROR(administrator_.Recover(TierOfRecovery()));
  // The status may not have shown the last fault yet. The checker limits that delay. Clients can even work for a while
  // without a quorum, so damage that may need the administrator only counts as repaired after that time.
  if (const int64_t left_ms = began_ms + kMaxUnreportedOutageMs - NowMs();
      left_ms > 0 && model_.has_lost_quorum()) {
    world_.RunFor(absl::Milliseconds(left_ms));
    DOHLE_RETURN_IF_ERROR(administrator_.Recover(TierOfRecovery()));
  }
  const bool early = NowMs() - began_ms < kMaxUnreportedOutageMs;
  Status resumed = ResumeApplications();
  if (!resumed.ok() && early && !history_.statuses.empty() && !history_.statuses.back().claims_health) {
    DOHLE_RETURN_IF_ERROR(administrator_.Recover(TierOfRecovery()));
    resumed = ResumeApplications();
  }
  DOHLE_RETURN_IF_ERROR(resumed);
  model_.OnHealthy();
  for (std::vector<Disturbance>* list : {&history_.disturbances, &history_.wrong_buckets}) {
    for (Disturbance& disturbance : *list) disturbance.until_ms = std::min(disturbance.until_ms, NowMs());
  }
  return OkStatus();
}

Status Observer::Audit() {
  // An audit acts as a new consumer. Each connection that an earlier power cut has ended would cost it a request timeout.
  client_.Disconnect();
  for (const auto& entry : running_) {
    DOHLE_ASSIGN_OR_RETURN(const std::vector<Scan> scans, ReadSettled(entry.first));
    history_.scans.insert(history_.scans.end(), scans.begin(), scans.end());
  }
  return OkStatus();
}

Status Observer::Restore(const Step& step) {
  const std::string& source = step.words[0];
  // The first point that the status names may be older than the topic.
  int64_t earliest_ms = history_.topics[source].seen_ms;
  if (earliest_ms != kNever) earliest_ms += kPointRoundingMs;
  if (BucketDamage& damage = administrator_.bucket_damage(); damage.has_occurred()) {
    // The checks in the background may take hours. A verification covers the whole journal, but only the latest records.
    DOHLE_RETURN_IF_ERROR(script_.Run("try run dohle backup verify\n"));
    world_.RunFor(kDamageNoticed);
    DOHLE_RETURN_IF_ERROR(administrator_.Recover(TierOfRecovery()));
    if (damage.has_hit_records()) earliest_ms = NowMs();
    if (!damage.has_hit_records()) DOHLE_RETURN_IF_ERROR(damage.KeepCompletePoints(restore_points_ms_));
  }
  const auto has_point = [&] {
    std::erase_if(restore_points_ms_, [&](int64_t ms) { return ms < earliest_ms; });
    return !restore_points_ms_.empty();
  };
  if (!world_.RunUntil(has_point, kRestoreLimit))
    return UnavailableError("The status names no restore point.");
  const int64_t point_ms = restore_points_ms_[world_.sim().random().Below(restore_points_ms_.size())];
  const std::string name = fmt::format("{}-restored{}", source, ++restores_);
  const bool ordered = running_.contains(source) && running_.at(source)->options().ordered;
  DOHLE_RETURN_IF_ERROR(
      script_.Run(fmt::format("topic {0} {{restore: {{topicName: {1}, time: \"{2}\"}}, deletionPolicy: "
                              "Delete, deletionGracePeriodSeconds: 0{4}}}\n"
                              "wait {3} field Topic/{0} status.restore.complete == true\n",
                              name, source, k8s::FormatTime(point_ms), absl::FormatDuration(kRestoreLimit),
                              ordered ? ", preserveKeyOrder: {}" : "")));
  const api::RestoreStatus restore = *api::DecodeTopicStatus(*world_.Get("Topic", name)).restore;
  if (!restore.omissions.empty())
    return DataLossError("A complete point has omissions: {}", restore.omissions.front());
  DOHLE_ASSIGN_OR_RETURN(std::vector<Scan> scans, ReadSettled(name));
  for (auto index = static_cast<int32_t>(scans.size()); index < history_.topics[source].partitions; ++index)
    scans.push_back({.partition = {source, PartitionIndex(index)}, .ended_ms = NowMs(), .settled = true});
  for (Scan& scan : scans) {
    scan.partition.topic = source;
    scan.point_ms = restore.point_time_ms;
    history_.scans.push_back(std::move(scan));
  }
  if (ordered) DOHLE_RETURN_IF_ERROR(Replay(source, name));
  return world_.Delete("Topic", name);
}

Status Observer::Replay(const std::string& source, const std::string& name) {
  history_.restored_groups[name].topic = source;
  const ApplicationOptions options{
      .topic = name, .replays = true, .group = running_.at(source)->options().group};
  Application& reader = applications_.emplace_back(world_.ClientEnv("application"), world_.Bootstrap(),
                                                   history_, options, static_cast<int>(applications_.size()));
  reader.Start();
  const bool done = world_.RunUntil([&] { return reader.HasStarted(); }, kStepLimit);
  reader.Kill();
  return done ? OkStatus() : UnavailableError("A new group does not get all partitions of {}.", name);
}

env::Task<Status> Observer::MeasureLag(Scan scan) {
  const std::string group = scan.partition.topic;
  const Group& readers = history_.groups.at(group);
  env::Task<StatusOr<int64_t>> position = readers.is_share_group
                                              ? FetchShareStart(&client_, group, scan.partition)
                                              : sim::FetchCommitted(&client_, group, scan.partition);
  DOHLE_CO_ASSIGN_OR_RETURN(const int64_t committed, co_await std::move(position));
  // A share group may have finished any record that it has received.
  const auto is_unread = [&](const ServedRecord& record) {
    return record.offset >= committed && !(readers.is_share_group && readers.received_ms.contains(record.id));
  };
  // The group has not found a partition that was added at the last moment.
  if (committed < 0) co_return OkStatus();
  history_.lags.push_back({.group = group,
                           .partition = scan.partition,
                           .unread_records = std::ranges::count_if(scan.records, is_unread),
                           .unread_offsets = scan.end - std::max(committed, scan.start)});
  co_return OkStatus();
}

env::Task<Status> Observer::CheckAbortedOffsets(std::string topic) {
  const TopicPartition partition{topic, PartitionIndex(0)};
  const StatusOr<int64_t> offset =
      co_await sim::FetchCommitted(&client_, AbortedOffsetsGroup(topic), partition, /*require_stable=*/true);
  if (offset.ok() && *offset < 0) co_return OkStatus();
  co_return DataLossError("An aborted offset of {} is still in effect. {}", topic, Message(offset.status()));
}

Status Observer::CheckFinalState() {
  DOHLE_RETURN_IF_ERROR(Recover());
  for (auto& [name, group] : history_.groups) group.until_ms = NowMs();
  for (const auto& [name, group] : history_.groups) {
    for (const absl::Duration end = world_.now() + kStepLimit; world_.now() < end;
         world_.RunFor(absl::Seconds(3))) {
      history_.ended_ms = NowMs();
      if (HasCaughtUp(history_, group) || !world_.failure().ok()) break;
    }
  }
  // The producers continue for a moment, so that there is a lag.
  for (const auto& [topic, application] : running_) application->StopConsumers();
  world_.RunFor(absl::Seconds(5));
  for (const auto& [topic, application] : running_) application->StopProducers();
  world_.RunFor(history_.destructions.empty() ? kLagSettles : absl::Milliseconds(kMaxUnreportedLossMs));
  // An autoscaler may have begun another change by now.
  DOHLE_RETURN_IF_ERROR(administrator_.Recover(std::max(model_.weakest_tier(), TierOfRecovery())));
  DOHLE_RETURN_IF_ERROR(administrator_.AcknowledgeLosses());
  for (const auto& [topic, application] : running_) {
    DOHLE_ASSIGN_OR_RETURN(const std::vector<Scan> scans, ReadSettled(topic));
    history_.scans.insert(history_.scans.end(), scans.begin(), scans.end());
    // Damage beyond the first tier can take the markers of those offsets.
    if (application->options().aborts_offsets && model_.weakest_tier() == Tier::kFirst)
      DOHLE_RETURN_IF_ERROR(Await([this, name = topic] { return CheckAbortedOffsets(name); }));
    const GroupKind kind = application->options().group;
    for (size_t i = 0; i < scans.size() && kind != GroupKind::kNone; ++i)
      DOHLE_RETURN_IF_ERROR(Await([this, scan = scans[i]] { return MeasureLag(scan); }));
    // The brokers resume the letters of a group only when it fetches, which it no longer does after a move.
    if (!application->options().dead_letters || kind == GroupKind::kNone) continue;
    const auto letters = std::make_shared<std::vector<DeadLetter>>();
    DOHLE_RETURN_IF_ERROR(
        Await([this, group = topic, letters] { return ReadDeadLetters(&client_, group, letters); }));
    world_.Note(fmt::format("The group {} has given up {} records, and has {} dead letters.", topic,
                            history_.groups.at(topic).given_up.size(), letters->size()));
    // A letter has the time of an unknown broker's clock. The checker needs the latest true time that this can mean.
    for (DeadLetter& letter : *letters)
      letter.at_ms -= absl::ToInt64Milliseconds(world_.MinNodeClockOffset());
    history_.groups.at(topic).dead_letters = *letters;
  }
  for (const api::BrokerStatus& broker : api::DecodeClusterStatus(*world_.Get("Cluster", "main")).brokers) {
    const std::string page = world_.Scrape(broker.pod).value_or("");
    for (LagReading& reading : history_.lags) AddPublishedLag(page, reading);
  }
  return RecountUnreadRecords();
}

Status Observer::RecountUnreadRecords() {
  for (size_t i = 0, count = history_.lags.size(); i < count; ++i) {
    const LagReading first = history_.lags[i];
    if (first.published.empty() || first.published[0] >= static_cast<double>(first.unread_records)) continue;
    DOHLE_ASSIGN_OR_RETURN(const std::vector<Scan> scans, ReadSettled(first.group));
    const Scan& scan = scans.at(static_cast<size_t>(first.partition.partition.value()));
    DOHLE_RETURN_IF_ERROR(Await([this, scan] { return MeasureLag(scan); }));
    history_.lags[i].unread_records = history_.lags.at(count).unread_records;
    history_.lags.pop_back();
  }
  return OkStatus();
}

Status Observer::Finish() {
  if (running_.empty()) return OkStatus();
  const Status finished = CheckFinalState();
  history_.ended_ms = NowMs();
  for (auto& [name, group] : history_.groups) {
    if (group.until_ms == kNever) group.until_ms = group.from_ms;  // The group has had no chance to catch up.
  }
  for (const absl::Duration time : world_.timeouts_after_faults())
    history_.timeouts_after_faults_ms.push_back(NowMs() - absl::ToInt64Milliseconds(world_.now() - time));
  if (model_.weakest_tier() == Tier::kSecond) history_.first_tier_until_ms = 0;
  history_.may_suspect_losses = model_.looks_like_power_cut();
  Judgement judgement = Judge(history_);
  std::set<std::string_view> occurred;
  for (const FaultRecord& record : world_.faults()) occurred.insert(NameOf(record.fault.kind));
  for (const Event& event : world_.events()) occurred.insert(event.reason);
  world_.Note(fmt::format("The longest pause without a fault took {} ms.", judgement.longest_pause_ms));
  world_.Note(fmt::format("{} {}", kOccurredNote, fmt::join(occurred, " ")));
  world_.Note(fmt::format("{} {}", kTierNote, NameOf(model_.weakest_tier())));
  world_.Note(fmt::format("{} {}", kLimitsNote, fmt::join(judgement.limits, " ")));
  if (absl::Milliseconds(judgement.longest_pause_ms) >= pause_limit_)
    judgement.violations.push_back(fmt::format("A client has paused for {} ms.", judgement.longest_pause_ms));
  if (!finished.ok()) judgement.violations.emplace_back(Message(finished));
  return judgement.violations.empty() ? OkStatus()
                                      : DataLossError("{}", fmt::join(judgement.violations, "\n"));
}

}  // namespace

void AddPromises(Script& script) {
  const auto kept = std::make_shared<Observer>(script);
  Observer* observer = kept.get();
  script.Keep(kept);
  script.AddCommand("produce", 2, [observer](const Step& step) { return observer->Produce(step); });
  script.AddCheck("records", 2, [observer](const Step& step) { return observer->CheckRecords(step); });
  script.AddCommand("clients", 1, [observer](const Step& step) { return observer->StartApplication(step); });
  script.AddCommand("load", 2, [observer](const Step& step) { return observer->SetLoad(step); });
  script.AddCommand("stop-group", 1,
                    [observer](const Step& step) { return observer->SetGroupStopped(step.words[0], true); });
  script.AddCommand("start-group", 1,
                    [observer](const Step& step) { return observer->SetGroupStopped(step.words[0], false); });
  script.AddCommand("limit-pauses", 1, [observer](const Step& step) -> Status {
    DOHLE_ASSIGN_OR_RETURN(const absl::Duration limit, ParseTime(step.words[0]));
    observer->set_pause_limit(limit);
    return OkStatus();
  });
  script.AddCommand("stay-in-first-tier", 0, [observer](const Step&) { return observer->StayInFirstTier(); });
  script.AddCommand("write-back", 0, [observer](const Step&) { return observer->WriteBack(); });
  script.AddCommand("fail-zone", 2, [observer](const Step& step) { return observer->FailZone(step); });
  script.AddCommand("recover", 0, [observer](const Step&) {
    const Status recovered = observer->Recover();
    return recovered.ok() ? observer->standby().Recover() : recovered;
  });
  script.AddCommand("recreate-cluster", 0, [observer](const Step&) { return observer->RecreateCluster(); });
  script.AddCommand("audit", 0, [observer](const Step&) {
    const Status read = observer->Audit();
    return read.ok() ? observer->standby().Audit() : read;
  });
  script.AddCommand("restore", 1, [observer](const Step& step) { return observer->Restore(step); });
  script.AtEnd([observer] { return observer->Finish(); });
  observer->standby().AddCommands();
  script.world().OnFault([observer](const Fault& fault, bool done) { observer->OnFault(fault, done); });
  script.world().OnChange(
      [observer](const Object& before, const Object& after) { observer->OnChange(before, after); });
  script.world().Every(absl::Seconds(1), [observer] { observer->Observe(); });
}

}  // namespace dohle::product::promises
