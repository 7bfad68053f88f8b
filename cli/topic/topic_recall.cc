#include "cli/topic/topic_recall.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "cli/cluster/cluster_state.h"
#include "cli/configs/settings.h"
#include "cli/managed/managed_changes.h"
#include "cli/topic/recall_progress.h"

namespace dohle::cli {
namespace {

constexpr char kTieredKey[] = "remote.storage.enable";
constexpr char kRecallKey[] = "dohle.remote.log.recall";
constexpr char kDeleteOnDisableKey[] = "remote.log.delete.on.disable";

// The estimated number of bytes that each broker has to download for each of its replicas.
using RecallDownloads = std::map<NodeId, std::map<PartitionName, int64_t>>;

// Adds the downloads of `topic`, and returns its row in the table of effects.
StatusOr<std::vector<Cell>> EstimateRecall(Session& session, TopicClient& topic, RecallDownloads& downloads) {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<RecallReplica> replicas, ObserveReplicas(session, topic));
  const StatusOr<double> bytes_per_offset = SampleBytesPerOffset(session, topic, replicas);
  if (!bytes_per_offset.ok()) session.Note(Message(bytes_per_offset.status()));
  bool counted = true;
  int64_t records = 0, total_bytes = 0;
  for (const RecallReplica& replica : replicas) {
    const auto bytes =
        static_cast<int64_t>(static_cast<double>(replica.RemoteOffsets()) * bytes_per_offset.value_or(0));
    if (bytes > 0) downloads[replica.broker][{topic.name(), replica.partition}] = bytes;
    counted &= replica.local.has_value();
    records += replica.RemoteOffsets();
    total_bytes += bytes;
  }
  const bool sized = counted && bytes_per_offset.ok();
  if (!sized)
    session.Note(
        fmt::format("The size of topic {} is unknown, so check the free space yourself.", topic.name()));
  return std::vector<Cell>{topic.name(), replicas.size(), counted ? Cell(records) : Cell("unknown"),
                           sized ? Cell::Bytes(total_bytes) : Cell("unknown")};
}

Status CheckRecallFits(Session& session, const RecallDownloads& downloads) {
  for (const auto& [broker, partitions] : downloads) {
    const auto directories = ReadBrokerDirectories(session, broker);
    if (!directories.ok()) {
      session.Note(fmt::format("The free space is unknown. {}", Message(directories.status())));
      continue;
    }
    for (const BrokerDirectory& directory : *directories) {
      int64_t needed = 0;
      for (const StoredReplica& replica : directory.replicas) {
        if (partitions.contains(replica.partition)) needed += partitions.at(replica.partition);
      }
      if (directory.usable_bytes < 0 || needed <= directory.usable_bytes) continue;
      return MakeStatus(
          StatusCode::kResourceExhausted,
          "The recall needs about {} in {} on broker {}, but only {} are free. Enlarge the volume or "
          "trim the topics. If the estimate is wrong, pass --skip-space-check.",
          Cell::Bytes(needed).text, directory.path, broker.value(), Cell::Bytes(directory.usable_bytes).text);
    }
  }
  return OkStatus();
}

// Returns OK if the remote records of `topic` are no longer needed, or a transient error that describes the
// progress. `recalling` collects the brokers that have reported the recall setting.
Status CheckRecalled(Session& session, TopicClient& topic, std::set<NodeId>& recalling) {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<RecallReplica> replicas, ObserveReplicas(session, topic));
  std::set<NodeId> brokers;
  for (const RecallReplica& replica : replicas) {
    if (replica.local) brokers.insert(replica.broker);
  }
  for (const NodeId broker : brokers) {
    DOHLE_ASSIGN_OR_RETURN(const auto settings, ListSettingsOn(session, broker, {.name = topic.name()}));
    if (IsEnabled(settings, kTieredKey) && IsEnabled(settings, kRecallKey)) {
      recalling.insert(broker);
    } else if (recalling.contains(broker)) {
      return MakeStatus(
          StatusCode::kAborted,
          "The recall of topic {} has stopped, because another client has changed {} or {}. Check the "
          "topic's settings, and repeat the command.",
          topic.name(), kRecallKey, kTieredKey);
    } else {
      return UnavailableError("Waiting for broker {} to start the recall.", broker.value());
    }
  }
  DOHLE_ASSIGN_OR_RETURN(const ReassignmentStates reassignments, ReadReassignments(session));
  for (const auto& [name, reassignment] : reassignments) {
    if (name.first == topic.name())
      return UnavailableError("Waiting for the reassignment of partition {}.", name.second);
  }
  const std::optional<std::string> obstacle = RecallObstacle(replicas);
  return obstacle ? absl::UnavailableError(*obstacle) : OkStatus();
}

Status AwaitRecall(Session& session, TopicClient& topic) {
  // A broker may drop segments until it applies the setting. The first proof shows that all brokers have the
  // setting, so only the offsets of the second one are final.
  constexpr int kProofs = 2;
  constexpr int kStalledRounds = 60;
  // Some obstacles, such as a damaged object, stay until the user acts. The limit is long, because the offsets
  // advance only by whole segments.
  constexpr absl::Duration kMinStallLimit = absl::Minutes(10);
  const absl::Duration stall_limit = std::max(kMinStallLimit, session.options().timeout);
  const env::Clock& clock = session.env().clock;
  env::MonotonicTime changed_at = clock.Now();
  std::set<NodeId> recalling;
  Status previous;
  for (int proofs = 0, unchanged = 0;; session.Sleep(absl::Seconds(1))) {
    Status status = CheckRecalled(session, topic, recalling);
    if (!status.ok() && !IsTransient(status)) return status;
    proofs = status.ok() ? proofs + 1 : 0;
    if (proofs == kProofs) return OkStatus();
    unchanged = status == std::exchange(previous, status) ? unchanged + 1 : 0;
    if (!status.ok() && unchanged == 0) session.Note(fmt::format("{}: {}", topic.name(), Message(status)));
    if (unchanged == kStalledRounds)
      session.Note(
          "The recall is not advancing. The brokers' logs report a full disk or a failing object store.");
    if (unchanged == 0) changed_at = clock.Now();
    if (clock.Now() - changed_at > stall_limit) {
      return FailedPreconditionError(
          "The recall of topic {} has shown no progress for {}. {}\nThe topic is still tiered, and the "
          "brokers keep trying and upload nothing. Look for the cause in the Cluster's status or the "
          "brokers' logs, and repeat the command. To cancel the recall, run `{} topic alter {} "
          "--delete-config {}`.",
          topic.name(), absl::FormatDuration(stall_limit), Message(status), session.options().program,
          topic.name(), kRecallKey);
    }
  }
}

// An interrupted run can leave these settings on a topic that is no longer tiered.
Status RemoveRecallSettings(Session& session, const std::string& topic) {
  return AlterSettings(session, {.name = topic},
                       {{kRecallKey, std::nullopt}, {kDeleteOnDisableKey, std::nullopt}});
}

Status FinishRecall(Session& session, TopicClient& topic) {
  DOHLE_RETURN_IF_ERROR(AwaitRecall(session, topic));
  // The explicit false keeps dohle.object.storage.tier.by.default from tiering the topic again.
  DOHLE_RETURN_IF_ERROR(
      AlterSettings(session, {.name = topic.name()},
                    {{kTieredKey, "false"}, {kDeleteOnDisableKey, "true"}, {kRecallKey, std::nullopt}}));
  session.Note(fmt::format("{}: Every replica has all records, and tiering is off.", topic.name()));
  return RemoveRecallSettings(session, topic.name());
}

Status RunTopicRecall(const Invocation& invocation, Session& session) {
  std::vector<TopicClient> tiered;
  std::vector<std::string> untiered, recalled;
  RecallDownloads downloads;
  Table effect{{"topic", "replicas", "records_to_download", "estimated_size"}};
  for (const std::string& name :
       std::set<std::string>(invocation.arguments.begin(), invocation.arguments.end())) {
    TopicClient topic(session, name, std::min(session.options().timeout, absl::Seconds(5)));
    DOHLE_RETURN_IF_ERROR(topic.Open());
    DOHLE_ASSIGN_OR_RETURN(const auto settings, ListSettings(session, {.name = name}, /*all=*/false));
    if (!IsEnabled(settings, kTieredKey)) {
      untiered.push_back(name);
      continue;
    }
    DOHLE_RETURN_IF_ERROR(CheckSettingChanges(session, {.name = name}, {{kTieredKey, "false"}}));
    DOHLE_ASSIGN_OR_RETURN(std::vector<Cell> row, EstimateRecall(session, topic, downloads));
    effect.rows.push_back(std::move(row));
    tiered.push_back(std::move(topic));
  }
  if (!invocation.Has("--skip-space-check")) DOHLE_RETURN_IF_ERROR(CheckRecallFits(session, downloads));
  if (!tiered.empty())
    DOHLE_RETURN_IF_ERROR(
        session.Confirm(effect, "Download these records to the brokers' disks, and turn tiering off?"));
  for (const std::string& name : untiered) {
    session.Note(fmt::format("{}: The topic is not tiered.", name));
    DOHLE_RETURN_IF_ERROR(RemoveRecallSettings(session, name));
  }
  for (TopicClient& topic : tiered)
    DOHLE_RETURN_IF_ERROR(AlterSettings(session, {.name = topic.name()}, {{kRecallKey, "true"}}));
  for (TopicClient& topic : tiered) {
    DOHLE_RETURN_IF_ERROR(FinishRecall(session, topic));
    recalled.push_back(topic.name());
  }
  return session.Done(recalled.empty() ? "There is nothing to recall."
                                       : fmt::format("Recalled topic{} {}.", recalled.size() > 1 ? "s" : "",
                                                     fmt::join(recalled, ", ")),
                      {{{"recalled", recalled}}});
}

}  // namespace

CommandSpec TopicRecallCommand() {
  return {
      "recall",
      "TOPIC...",
      "Copies tiered topics back to the brokers' disks, and turns tiering off.",
      RunTopicRecall,
      {{"--skip-space-check", "", "Starts even if the estimated size exceeds the free space."}},
      "Use it before you compact a topic or return to Apache Kafka. Clients keep working during the recall. "
      "The "
      "command first shows the download for all replicas together, whose size it estimates from a sample. "
      "It turns tiering off only when every replica has all records and no partition is being reassigned.\n\n"
      "The command fails after ten minutes without visible progress, or after a longer --timeout.\n\n"
      "If it fails or you stop it, the brokers keep downloading and upload nothing. Repeat it to finish "
      "the recall, or cancel the recall with the second example.\n\n"
      "  dohle topic recall orders\n"
      "  dohle topic alter orders --delete-config dohle.remote.log.recall"};
}

}  // namespace dohle::cli
