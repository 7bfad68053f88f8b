#include "tests/product/promises/administrator.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_split.h"
#include "broker/storage/files/compaction_state.h"
#include "lib/env/sleep.h"
#include "lib/kafka/client/loss_admin.h"
#include "operator/api/decode.h"
#include "operator/k8s/object.h"
#include "operator/local/object_fields.h"
#include "tests/product/promises/copies.h"
#include "tests/product/promises/standby.h"

namespace dohle::product::promises {
namespace {

// The administrator leaves the operator this much time before the first action, and between two actions.
constexpr absl::Duration kPatience = absl::Seconds(30);
// A Cluster counts as recovered when it has been healthy for this many seconds.
constexpr int kSteadySeconds = 3;

struct Attempts {
  std::function<env::Task<Status>()> attempt;
  Status result = absl::DeadlineExceededError("the request has not ended");
  bool over = false;
};

env::Task<void> KeepTrying(std::shared_ptr<Attempts> attempts) {
  while (!attempts->over) {
    attempts->result = co_await attempts->attempt();
    attempts->over |= attempts->result.ok();
    co_await env::Sleep(absl::Milliseconds(500));
  }
}

bool Mentions(std::string_view text, std::string_view phrase) {
  return text.find(phrase) != std::string_view::npos;
}

}  // namespace

Status Retry(World& world, env::Env& env, absl::Duration limit,
             const std::function<env::Task<Status>()>& attempt) {
  const auto attempts = std::make_shared<Attempts>(Attempts{attempt});
  env::Spawn(*env.executors.front(), KeepTrying(attempts));
  world.RunUntil([&] { return attempts->over; }, limit);
  attempts->over = true;
  return attempts->result;
}

bool IsTrue(const api::ClusterStatus& status, std::string_view type) {
  const api::Condition* condition = api::FindCondition(status.conditions, type);
  return condition != nullptr && condition->status == "True";
}

Administrator::Administrator(Script& script, std::string name, History& history,
                             std::function<void()> stop_applications)
    : script_(script),
      world_(script.world()),
      name_(std::move(name)),
      history_(history),
      stop_applications_(std::move(stop_applications)),
      env_(world_.ClientEnv("administrator")),
      cluster_(env_.transport, *env_.executors.front(), world_.Bootstrap(name_), {}) {}

Status Administrator::Recover(Tier tier) {
  const absl::Duration deadline = world_.now() + kMaxRecovery;
  absl::Duration next_action = world_.now() + kPatience;
  for (int steady = 0; steady < kSteadySeconds; world_.RunFor(absl::Seconds(1))) {
    DOHLE_RETURN_IF_ERROR(world_.failure());
    const Object cluster = world_.Get("Cluster", name_);
    if (cluster == nullptr) return FailedPreconditionError("The Cluster {} does not exist.", name_);
    const api::ClusterStatus status = api::DecodeClusterStatus(*cluster);
    const Status health = script_.Check(Step{.name = "healthy", .words = {name_}});
    // The brokers report a problem with the bucket only some seconds after their start.
    const api::Condition* bucket = api::FindCondition(status.conditions, "ObjectStorageReady");
    const bool known = bucket == nullptr || bucket->status != "Unknown";
    steady = health.ok() && known && !IsTrue(status, "Degraded") ? steady + 1 : 0;
    if (steady > 0 || world_.now() < next_action) continue;
    if (world_.now() > deadline) {
      std::string text(Message(health));
      for (const api::Condition& condition : status.conditions)
        text += fmt::format("\n  {}={} {}: {}", condition.type, condition.status, condition.reason,
                            condition.message);
      for (const api::PlanStep& step : status.plan)
        text += fmt::format("\n  {} {}: {} {}", step.action, step.object, step.reason, step.blocked_by);
      return UnavailableError("The advice does not lead to a healthy Cluster{}: {}",
                              tier == Tier::kSecond ? "" : ", which must repair this damage by itself", text);
    }
    DOHLE_RETURN_IF_ERROR(FollowAdvice(status, tier));
    next_action = world_.now() + kPatience;
  }
  for (const std::string& topic : std::exchange(unclean_topics_, {})) SetUncleanElections(topic, false);
  return OkStatus();
}

void Administrator::Try(const std::string& command) {
  world_.Note("The administrator follows the advice.");
  script_.Run("try " + command + "\n").IgnoreError();
}

void Administrator::TryPatch(const std::string& spec) {
  Try(fmt::format("patch Cluster/{} {{spec: {{{}}}}}", name_, spec));
}

std::vector<Object> Administrator::Owned(std::string_view kind) const {
  std::vector<Object> objects = world_.List(kind);
  std::erase_if(objects, [this](const Object& object) {
    return local::MapEntry(*object, "metadata.labels", "dohle.dev/cluster") != name_;
  });
  return objects;
}

Status Administrator::FollowAdvice(const api::ClusterStatus& status, Tier tier) {
  const api::Condition* degraded = api::FindCondition(status.conditions, "Degraded");
  const std::string reason = IsTrue(status, "Degraded") ? degraded->reason : "";
  std::string advice = reason.empty() ? "" : degraded->message;
  if (tier == Tier::kSecond && Mentions(advice, "delete the Cluster and then its claims"))
    return ReplaceCluster();
  for (const api::PlanStep& step : status.plan) advice += " " + step.blocked_by;
  for (const Object& node : world_.List("Node")) {
    // All machines that can be started again are running by now. A cloud's controller deletes such a Node in any tier.
    const std::string name = k8s::FindString(*node, "metadata.name");
    if (k8s::ReadyStatus(*node) != "True" && Mentions(advice, "Node " + name)) Try("delete Node/" + name);
  }
  if (Mentions(advice, "Add or uncordon a Node there")) Try("fill-empty-zones");
  CorrectMistakes(status, advice);
  if (tier == Tier::kSecond) RepairDamage(status, reason, advice);
  if (tier == Tier::kFirst) return OkStatus();
  if (const int64_t* hanging = status.hanging_transactions.get(); hanging != nullptr && *hanging > 0)
    AbortHangingTransactions();
  if (IsTrue(status, "RecordsLost") && IsTrue(status, "Ready") && AbortHangingTransactions())
    AcknowledgeLosses().IgnoreError();
  return OkStatus();
}

void Administrator::CorrectMistakes(const api::ClusterStatus& status, std::string_view advice) {
  if (Mentions(advice, "out of a zone; raise spec.brokers") ||
      Mentions(advice, "To start it again, raise spec.brokers")) {
    const Object cluster = world_.Get("Cluster", name_);
    const int64_t brokers = k8s::FindInt(*cluster, "spec.brokers", 1) + 1;
    const std::string limits =
        k8s::Find(*cluster, "spec.autoscaling") == nullptr
            ? ""
            : fmt::format(", autoscaling: {{minBrokers: {0}, maxBrokers: {0}}}", brokers);
    TryPatch(fmt::format("brokers: {}{}", brokers, limits));
  }
  if (Mentions(advice, "to spec.rack.zones again")) TryPatch("rack: {zones: [zone-a, zone-b, zone-c]}");
  constexpr std::string_view kPreviousUrl = "Set spec.objectStorage.url back to ";
  if (const size_t found = advice.find(kPreviousUrl); found != std::string_view::npos) {
    const std::string_view rest = advice.substr(found + kPreviousUrl.size());
    TryPatch(fmt::format(R"(objectStorage: {{url: "{}"}})", rest.substr(0, rest.find(','))));
  }
  const api::Condition* bucket = api::FindCondition(status.conditions, "ObjectStorageReady");
  if (bucket != nullptr && Mentions(bucket->message, "If unavailable partitions block its restart") &&
      Mentions(advice, "so writes with acks=all fail")) {
    const std::vector<std::string> words = absl::StrSplit(bucket->message, ' ');
    Try("delete ConfigMap/" + name_ + "-revision");
    Try("delete Pod/" + words.at(1));
  }
  // Only a Cluster that was recreated may need this advice.
  constexpr std::string_view kTakeOver = "set spec.objectStorage.takeOverFrom to ";
  if (const size_t found = advice.find(kTakeOver); found != std::string_view::npos && recreated_) {
    const std::string_view rest = advice.substr(found + kTakeOver.size());
    TryPatch(fmt::format(R"(objectStorage: {{takeOverFrom: "{}"}})", rest.substr(0, rest.find(' '))));
  }
  for (const api::PlanStep& step : status.plan) {
    if (!Mentions(step.blocked_by, "delete its claims if their data is not needed")) continue;
    const std::string suffix = fmt::format("-{}-{}", name_, step.object.substr(step.object.find('/') + 1));
    for (const Object& claim : Owned("PersistentVolumeClaim")) {
      const std::string name = k8s::FindString(*claim, "metadata.name");
      if (name.ends_with(suffix)) Try("delete PersistentVolumeClaim/" + name);
    }
  }
  if (const api::Condition* throttle = api::FindCondition(status.conditions, "DiffersFromSpec")) {
    if (Mentions(throttle->message, "`dohle cluster throttle off`"))
      Try("run dohle cluster throttle off --cluster " + name_);
    if (Mentions(throttle->message, "`dohle cluster config unset`"))
      Try("run dohle cluster config unset leader.replication.throttled.rate "
          "follower.replication.throttled.rate --cluster " +
          name_);
  }
}

void Administrator::RepairDamage(const api::ClusterStatus& status, std::string_view reason,
                                 std::string_view advice) {
  if (Mentions(advice, "`kubectl delete configmap " + name_ + "-healing`"))
    Try("delete ConfigMap/" + name_ + "-healing");
  if (Mentions(advice, "remove the annotation dohle.dev/last-copy")) {
    for (const Object& claim : Owned("PersistentVolumeClaim"))
      Try(fmt::format("annotate PersistentVolumeClaim/{} dohle.dev/last-copy-",
                      k8s::FindString(*claim, "metadata.name")));
  }
  // The status shows that a node still uses a bucket that the spec no longer names.
  const api::Condition* bucket = api::FindCondition(status.conditions, "ObjectStorageReady");
  if (Mentions(advice, "set spec.roll.canary to false") && bucket != nullptr &&
      bucket->reason == "WrongBucket")
    TryPatch("roll: {canary: false}");
  const std::string restart = fmt::format("`kubectl dohle restart {} ", name_);
  const bool needs_restart = Mentions(advice, "no other broker") ||
                             Mentions(advice, "the only copy of the metadata") ||
                             Mentions(advice, "repair the disk and then");
  if (const size_t at = advice.find(restart); at != std::string_view::npos && needs_restart) {
    const std::string_view rest = advice.substr(at + restart.size());
    Try(fmt::format("run dohle restart {} {}", name_, rest.substr(0, rest.find('`'))));
  }
  for (const api::Condition& condition : status.conditions) bucket_damage_.FollowAdvice(condition.message);
  if (Mentions(advice, "delete the PersistentVolume") || reason == "PartitionsOffline")
    GiveUpDestroyedVolumes();
  if (reason == "ReplicasDamaged") ServeWithheldRecords();
  if (status.quorum_recovery && !status.quorum_recovery->plan.empty())
    Try("annotate Cluster/" + name_ + " dohle.dev/approve=" + status.quorum_recovery->plan);
  const api::Condition* restored = api::FindCondition(status.conditions, "Restored");
  if (restored != nullptr && restored->reason == "WaitingForApproval")
    TryPatch(fmt::format(R"(restore: {{takeOverFrom: "{}"}})", archive_owner_));
  for (const api::BrokerStatus& broker : status.brokers) {
    if (reason == "VolumeFull" && Mentions(advice, "is offline") && Mentions(advice, broker.pod))
      Try(fmt::format("run dohle restart {} {}", name_, broker.id));
    if ((reason == "DataDamaged" && Mentions(advice, broker.pod)) ||
        Mentions(advice, fmt::format("`kubectl dohle replace-volumes {} {}`", name_, broker.id)))
      Try(fmt::format("run dohle replace-volumes {} {}", name_, broker.id));
  }
}

void Administrator::ServeWithheldRecords() {
  // A real administrator reads this in the leader's log, which the simulation does not keep.
  for (const auto& [log, partition] : world_.PlacementOf(name_).partitions) {
    const std::string pattern = fmt::format("*/{}/{}", log, storage::kCompactionStateFile);
    const auto needs_rebuild = [&](NodeId id) {
      for (const std::shared_ptr<Volume>& volume : world_.volumes()) {
        if (volume->destroyed || !volume->claim.ends_with(fmt::format("-{}-{}", name_, id.value()))) continue;
        for (const auto& [path, bytes] : FilesOf(*volume->disk, pattern)) {
          if (storage::ParseCompactionState(bytes).value_or(storage::CompactionState()).needs_rebuild)
            return true;
        }
      }
      return false;
    };
    if (partition.in_sync.empty() || !std::ranges::all_of(partition.in_sync, needs_rebuild)) continue;
    const std::string topic = log.substr(0, log.rfind('-'));
    if (unclean_topics_.insert(topic).second) SetUncleanElections(topic, true);
  }
}

void Administrator::SetUncleanElections(const std::string& topic, bool enabled) {
  constexpr std::string_view kKey = "unclean.leader.election.enable";
  if (world_.Get("Topic", topic) == nullptr)
    return Try(fmt::format("configure {} {} {}", topic, kKey, enabled ? "true" : ""));
  Try(fmt::format("patch Topic/{} {{spec: {{config: {{{}: {}}}}}}}", topic, kKey, enabled ? "true" : "null"));
}

void Administrator::GiveUpDestroyedVolumes() {
  const std::vector<std::shared_ptr<Volume>> volumes = world_.volumes();
  for (const std::shared_ptr<Volume>& volume : volumes) {
    const Object claim = world_.Get("PersistentVolumeClaim", volume->claim);
    if (!volume->destroyed || claim == nullptr || k8s::FindString(*claim, "spec.volumeName") != volume->name)
      continue;
    Try("delete PersistentVolume/" + volume->name);
    Try("delete PersistentVolumeClaim/" + volume->claim);
    for (const Object& pod : world_.List("Pod")) {
      for (const k8s::Json& mounted : k8s::FindList(*pod, "spec.volumes")) {
        if (k8s::FindString(mounted, "persistentVolumeClaim.claimName") == volume->claim)
          Try("delete Pod/" + k8s::FindString(*pod, "metadata.name"));
      }
    }
  }
}

// Follows the runbooks DohleTransactionHanging and DohleRecordsLost.
bool Administrator::AbortHangingTransactions() {
  constexpr int kMaxTransactions = 20;
  for (int i = 0; i < kMaxTransactions; ++i) {
    const CommandResult found =
        world_.RunCommand({"dohle", "transaction", "find-hanging", "--older-than", "0s", "--cluster", name_});
    const size_t at = found.output.find(fmt::format("dohle --cluster {} transaction abort ", name_));
    if (at == std::string::npos) return found.exit_code == 0;
    Try("run " + found.output.substr(at, found.output.find('`', at) - at));
  }
  return false;
}

Status Administrator::DeleteCluster(k8s::Json* spec) {
  const Object cluster = world_.Get("Cluster", name_);
  if (cluster == nullptr) return FailedPreconditionError("The Cluster {} does not exist.", name_);
  *spec = *k8s::Find(*cluster, "spec");
  DOHLE_RETURN_IF_ERROR(script_.Run("delete Cluster/" + name_ + "\n"));
  const auto gone = [&] { return world_.Get("Cluster", name_) == nullptr && Owned("Pod").empty(); };
  return world_.RunUntil(gone, kMaxRecovery) ? OkStatus()
                                             : UnavailableError("The deleted Cluster does not disappear.");
}

Status Administrator::RecreateCluster() {
  k8s::Json spec;
  DOHLE_RETURN_IF_ERROR(DeleteCluster(&spec));
  recreated_ = true;
  world_.RunFor(absl::Seconds(5));
  return script_.Run(Step{.name = "cluster", .words = {name_}, .block = k8s::WriteJson(spec)});
}

// Follows the section "All volumes are lost" of docs/how-to/restore.md.
Status Administrator::ReplaceCluster() {
  stop_applications_();
  world_.Note("The administrator follows the advice.");
  // The status may have appeared less than a second ago, in which case it has not been sampled yet.
  history_.statuses.push_back({.at_ms = env_.clock.WallTimeMs(), .all_volumes_lost = true});
  k8s::Json spec;
  DOHLE_RETURN_IF_ERROR(DeleteCluster(&spec));
  for (const Object& claim : Owned("PersistentVolumeClaim"))
    Try("delete PersistentVolumeClaim/" + k8s::FindString(*claim, "metadata.name"));
  if (!world_.RunUntil([&] { return Owned("PersistentVolumeClaim").empty(); }, kMaxRecovery))
    return UnavailableError("The deleted claims do not disappear.");
  const int64_t now_ms = env_.clock.WallTimeMs();
  if (backup_.last_point_ms > 0) {
    spec["restore"] = k8s::Json::object();
  } else {
    history_.fresh_starts_ms.push_back(now_ms);
    if (spec.contains("objectStorage"))
      spec["objectStorage"]["url"] = fmt::format("s3://bucket/{}-{}", name_, now_ms);
  }
  return script_.Run(Step{.name = "cluster", .words = {name_}, .block = k8s::WriteJson(spec)});
}

Status Administrator::AcknowledgeLosses() {
  return Retry(world_, env_, absl::Minutes(1), [this] { return ListAndAcknowledge(); });
}

env::Task<Status> Administrator::ListAndAcknowledge() {
  DOHLE_CO_ASSIGN_OR_RETURN(const std::vector<kafka::Loss> losses,
                            co_await kafka::client::DescribeLosses(cluster_));
  std::vector<std::string> ids;
  for (const kafka::Loss& loss : losses) {
    history_.reported_losses.insert({loss.topic, PartitionIndex(loss.partition)});
    if (loss.has_directory()) history_.set_aside_losses.insert({loss.topic, PartitionIndex(loss.partition)});
    if (loss.acknowledged()) continue;
    world_.Note("The administrator acknowledges a loss. " + kafka::DescribeLoss(loss));
    ids.push_back(loss.id);
  }
  if (ids.empty()) co_return OkStatus();
  for (const std::shared_ptr<Volume>& volume : world_.volumes()) {
    if (!volume->destroyed && IsPartOf(volume->claim, kStandby) == (name_ == kStandby))
      history_.kept_records.merge(FindAllRecords(FilesOf(*volume->disk, "*.log")));
  }
  co_return co_await kafka::client::AcknowledgeLosses(cluster_, std::move(ids));
}

}  // namespace dohle::product::promises
