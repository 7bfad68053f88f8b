#include "cli/topic/topic_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "cli/configs/propagation.h"
#include "cli/configs/setting_review.h"
#include "cli/configs/settings.h"
#include "cli/configs/topic_client.h"
#include "cli/managed/managed_changes.h"
#include "cli/managed/undone_changes.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/topic_admin.h"
#include "lib/kafka/client/topic_readers.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/link_properties.h"
#include "lib/kafka/messages/delete_records_request.h"
#include "lib/kafka/messages/delete_records_response.h"

namespace dohle::cli {
namespace {

using kafka::client::ClusterClient;
using kafka::client::Route;
using kafka::client::TopicAdmin;

// Retries a change. The error `if_repeated` in a later attempt means that only an earlier response was lost.
Status RetryTopicChange(Session& session, kafka::ErrorCode if_repeated,
                        const std::function<Status()>& change) {
  int attempts = 0;
  return session.Retry([&] {
    const Status status = change();
    return ++attempts > 1 && kafka::client::KafkaError(status) == if_repeated ? OkStatus() : status;
  });
}

// Prints which topics were changed, even if the command has stopped at a `failure`, and returns that status.
Status ReportChangedTopics(Session& session, std::string_view verb, std::string_view field,
                           const std::vector<std::string>& names, const Status& failure) {
  if (names.empty() && !failure.ok()) return failure;
  const std::string sentence =
      names.empty()
          ? "Nothing was changed."
          : fmt::format("{} topic{} {}.", verb, names.size() > 1 ? "s" : "", fmt::join(names, ", "));
  DOHLE_RETURN_IF_ERROR(session.Done(sentence, {{{field, names}}}));
  return failure;
}

Status CreateOneTopic(Session& session, ClusterClient& client, const kafka::client::NewTopic& topic) {
  if (TopicClient(session, topic.name).Open().ok())
    return absl::AlreadyExistsError("it already exists. Pass --if-not-exists to accept that");
  DOHLE_RETURN_IF_ERROR(RetryTopicChange(session, kafka::ErrorCode::kTopicAlreadyExists, [&] {
    return session.Wait(TopicAdmin(client).CreateTopics({topic}))[0].status();
  }));
  AwaitOnBrokers(session, [&](NodeId broker) {
    return !absl::IsNotFound(TopicClient(session, topic.name).Refresh(Route::Broker(broker)));
  });
  return OkStatus();
}

Status RunTopicCreate(const Invocation& invocation, Session& session) {
  constexpr int64_t kBrokerDefault = -1;
  DOHLE_ASSIGN_OR_RETURN(const int64_t partitions,
                         invocation.Integer("--partitions", kBrokerDefault, 1, INT32_MAX));
  DOHLE_ASSIGN_OR_RETURN(const int64_t replicas,
                         invocation.Integer("--replicas", kBrokerDefault, 1, INT16_MAX));
  DOHLE_ASSIGN_OR_RETURN(const auto configs, invocation.Pairs("--config"));
  DOHLE_ASSIGN_OR_RETURN(auto* client, session.Connect());
  std::vector<std::string> created;
  Status failure;
  for (const std::string& name : invocation.arguments) {
    const Status status = CreateOneTopic(
        session, *client, {name, static_cast<int32_t>(partitions), static_cast<int16_t>(replicas), configs});
    if (absl::IsAlreadyExists(status) && invocation.Has("--if-not-exists")) continue;
    failure = TopicFailure(session, "create", name, status);
    if (!failure.ok()) break;
    created.push_back(name);
  }
  return ReportChangedTopics(session, "Created", "created", created, failure);
}

Status GrowTopic(Session& session, ClusterClient& client, const kafka::client::TopicGrowth& growth) {
  DOHLE_RETURN_IF_ERROR(RetryTopicChange(session, kafka::ErrorCode::kInvalidPartitions, [&] {
    return session.Wait(TopicAdmin(client).CreatePartitions({growth}))[0];
  }));
  AwaitOnBrokers(session, [&](NodeId broker) {
    TopicClient topic(session, growth.name);
    return !topic.Refresh(Route::Broker(broker)).ok() || topic.partition_count() >= growth.partitions;
  });
  return OkStatus();
}

// The coordinators keep their state in the internal topics, and find it by the number of partitions.
Status RefuseInternalTopic(const Session& session, std::string_view action, const std::string& name) {
  if (!kafka::IsInternalTopic(name)) return OkStatus();
  return TopicFailure(session, action, name,
                      absl::FailedPreconditionError("the brokers would lose the state that they keep in it"));
}

// The keys of a topic that keeps their order pause for a while, and a script's next command should find them writable.
void AwaitKeySwitch(Session& session, TopicClient& topic) {
  constexpr absl::Duration kMaxPause = absl::Seconds(35);
  bool paused = false;
  PollUntil(session, kMaxPause, [&] {
    const auto order = topic.Refresh().ok() ? topic.ReadKeyOrder().value_or(std::nullopt) : std::nullopt;
    paused = order && order->growths.stage() != kafka::KeyGrowth::Stage::kDone;
    return !paused;
  });
  if (paused) session.Note("Some keys are still paused. Check that all partitions have leaders.");
}

Status ConfirmGrowth(Session& session, ClusterClient& client, TopicClient& topic, int64_t partitions) {
  const auto warn = [&](const std::optional<kafka::GrowthObstacle>& obstacle) {
    if (!obstacle) return;
    session.Note(fmt::format("Warning: More partitions for {} may harm an application, because {}.",
                             topic.name(), obstacle->cause));
  };
  warn(
      kafka::client::FindGrowthObstacle(session.Wait(kafka::client::FindTopicReaders(client)), topic.name()));
  DOHLE_ASSIGN_OR_RETURN(const auto order, topic.ReadKeyOrder());
  if (order) warn(session.Wait(kafka::client::FindProducerObstacle(client, topic.name())));
  // Partitions cannot be removed, so the operator only reports the difference.
  if (const auto mark = TopicMark(session, topic.name()).value_or(std::nullopt))
    session.Note(fmt::format("The topic will no longer match its spec. {}", ManagerText(*mark)));
  return session.Confirm(
      {{"topic", "partitions", "new_partitions"}, {{topic.name(), topic.partition_count(), partitions}}},
      "Keys will move to other partitions, and this cannot be undone. Add the partitions?");
}

Status RunTopicAlter(const Invocation& invocation, Session& session) {
  const std::string& name = invocation.arguments[0];
  DOHLE_ASSIGN_OR_RETURN(const int64_t partitions, invocation.Integer("--partitions", 0, 1, INT32_MAX));
  DOHLE_ASSIGN_OR_RETURN(
      const std::vector<SettingChange> changes,
      ParseSettingChanges(invocation.Values("--config"), invocation.Values("--delete-config")));
  if (partitions == 0 && changes.empty())
    return absl::InvalidArgumentError("Specify a change with --partitions, --config or --delete-config.");
  if (partitions != 0) DOHLE_RETURN_IF_ERROR(RefuseInternalTopic(session, "add partitions to", name));
  DOHLE_ASSIGN_OR_RETURN(auto* client, session.Connect());
  TopicClient topic(session, name);
  DOHLE_RETURN_IF_ERROR(topic.Open());
  if (partitions != 0 && partitions < topic.partition_count()) {
    return InvalidArgumentError(
        "Topic {} has {} partitions, and partitions cannot be removed. Copy its records to a "
        "new topic instead.",
        name, topic.partition_count());
  }
  DOHLE_RETURN_IF_ERROR(CheckSettingChanges(session, {.name = name}, changes));
  DOHLE_RETURN_IF_ERROR(ReviewSettingChanges(session, {.name = name}, changes));
  if (partitions > topic.partition_count())
    DOHLE_RETURN_IF_ERROR(ConfirmGrowth(session, *client, topic, partitions));
  // The settings come first, because only they can be reverted if the other step fails.
  if (!changes.empty()) DOHLE_RETURN_IF_ERROR(AlterSettings(session, {.name = name}, changes));
  if (partitions > topic.partition_count()) {
    const Status status = GrowTopic(session, *client, {name, static_cast<int32_t>(partitions)});
    if (!status.ok() && !changes.empty()) session.Note("The settings were changed.");
    DOHLE_RETURN_IF_ERROR(TopicFailure(session, "add partitions to", name, status));
    AwaitKeySwitch(session, topic);
  }
  return ReportChangedTopics(session, "Altered", "altered", {name}, OkStatus());
}

// Returns how many offsets the topic spans. It does not retry, because an offline topic can be deleted too.
Cell CountTopicRecords(TopicClient& topic) {
  const std::vector<int32_t> all = *topic.Select({});
  OffsetByPartition starts, ends;
  if (!topic.FindOffsets(all, TopicClient::kStart, starts).ok() ||
      !topic.FindOffsets(all, TopicClient::kEnd, ends).ok())
    return "unknown";
  int64_t records = 0;
  for (const int32_t partition : all) records += ends[partition] - starts[partition];
  return records;
}

Status RunTopicDelete(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(auto* client, session.Connect());
  std::vector<TopicClient> topics;
  Table effect{{"topic", "partitions", "records"}};
  for (const std::string& name :
       std::set<std::string>(invocation.arguments.begin(), invocation.arguments.end())) {
    DOHLE_RETURN_IF_ERROR(RefuseInternalTopic(session, "delete", name));
    TopicClient topic(session, name, /*patience=*/absl::ZeroDuration());
    const Status status = topic.Open();
    if (absl::IsNotFound(status) && invocation.Has("--if-exists")) continue;
    DOHLE_RETURN_IF_ERROR(status);
    DOHLE_ASSIGN_OR_RETURN(const auto mark, TopicMark(session, name));
    if (mark && !mark->fields.contains(kafka::ManagerMark::kKeepsDeleted)) {
      const char* command = mark->local ? "dohle resource delete topic" : "kubectl delete topics.dohle.dev";
      return FailedPreconditionError("{}\nTo delete the Topic itself, run `{} {} -n {}`.",
                                     Message(RefuseManagedChange(*mark, "delete the topic " + name)), command,
                                     mark->name, mark->ns);
    }
    effect.rows.push_back({name, topic.partition_count(), CountTopicRecords(topic)});
    topics.push_back(std::move(topic));
  }
  if (!topics.empty()) {
    DOHLE_RETURN_IF_ERROR(session.Confirm(effect, topics.size() == 1
                                                      ? "Delete this topic and all its records?"
                                                      : "Delete these topics and all their records?"));
  }
  std::vector<std::string> deleted;
  Status failure;
  for (TopicClient& topic : topics) {
    // The id protects a topic that was recreated while the user was reading the question.
    const Status status = RetryTopicChange(session, kafka::ErrorCode::kUnknownTopicId, [&] {
      return session.Wait(TopicAdmin(*client).DeleteTopics({topic.id()}))[0];
    });
    if (absl::IsNotFound(status) && invocation.Has("--if-exists")) continue;
    failure = TopicFailure(session, "delete", topic.name(), status);
    if (!failure.ok()) break;
    AwaitOnBrokers(session, [&](NodeId broker) { return !topic.Refresh(Route::Broker(broker)).ok(); });
    deleted.push_back(topic.name());
  }
  return ReportChangedTopics(session, "Deleted", "deleted", deleted, failure);
}

Status DeleteRecordsBefore(Session& session, TopicClient& topic, const std::vector<int32_t>& partitions,
                           const OffsetByPartition& offsets) {
  const auto send = [&](Route leader, std::map<int32_t, Status>& results) -> Status {
    kafka::DeleteRecordsRequest request{.timeout_ms = ReplicationTimeoutMs(session)};
    request.topics.emplace_back().name = topic.name();
    for (const auto& [partition, result] : results)
      request.topics[0].partitions.push_back({partition, offsets.at(partition)});
    DOHLE_ASSIGN_OR_RETURN(const auto response,
                           session.Call<kafka::DeleteRecordsResponse>(std::move(leader), std::move(request)));
    for (const auto& entry : response.message.topics) {
      for (const auto& result : entry.partitions) {
        if (!results.contains(result.partition_index)) continue;
        const bool refused = result.error_code == ToCode(kafka::ErrorCode::kPolicyViolation);
        results[result.partition_index] = kafka::client::StatusFromKafka(
            result.error_code,
            refused ? "its cleanup.policy must include delete, and it must not be a mirror" : "");
      }
    }
    return OkStatus();
  };
  // The request has no topic id, and the topic may have been recreated while the user was reading the question.
  DOHLE_RETURN_IF_ERROR(topic.Open());
  const Status status = topic.SendToLeaders("trim", partitions, send);
  if (!status.ok() && partitions.size() > 1) session.Note("Some partitions may have been trimmed.");
  return status;
}

// The broker refuses to trim a mirror and a compacted topic with the same error code. If the user may not read
// the settings, DeleteRecordsBefore() therefore names both causes.
Status RefuseToTrimMirror(Session& session, const std::string& topic) {
  const auto settings = ListSettings(session, {ConfigResource::Kind::kTopic, topic}, /*all=*/false);
  if (!settings.ok() || std::ranges::count(*settings, kafka::kLinkSourceProperty, &Setting::name) == 0)
    return OkStatus();
  return FailedPreconditionError(
      "Cannot trim topic {0}: it is a mirror, which only the link may change. Trim it on the source, or "
      "first run "
      "`{1} link promote {0}`.",
      topic, session.options().program);
}

Status RunTopicTrim(const Invocation& invocation, Session& session) {
  if (invocation.Has("--offset") == invocation.Has("--time"))
    return absl::InvalidArgumentError("Specify the first record to keep with either --offset or --time.");
  std::optional<int64_t> offset, time_ms;
  if (invocation.Has("--time")) {
    DOHLE_ASSIGN_OR_RETURN(time_ms, invocation.TimeMs("--time", session.env().clock.WallTimeMs()));
  } else if (invocation.Value("--offset") != "end") {
    DOHLE_ASSIGN_OR_RETURN(offset, invocation.Integer("--offset", 0, 0, INT64_MAX));
  }
  DOHLE_RETURN_IF_ERROR(RefuseInternalTopic(session, "trim", invocation.arguments[0]));
  TopicClient topic(session, invocation.arguments[0]);
  DOHLE_RETURN_IF_ERROR(topic.Open());
  DOHLE_RETURN_IF_ERROR(RefuseToTrimMirror(session, topic.name()));
  DOHLE_ASSIGN_OR_RETURN(const std::vector<int32_t> selected, topic.Select(invocation));
  OffsetByPartition starts, ends;
  DOHLE_RETURN_IF_ERROR(topic.FindOffsets(selected, TopicClient::kStart, starts));
  DOHLE_RETURN_IF_ERROR(topic.FindOffsets(selected, TopicClient::kEnd, ends));
  OffsetByPartition targets = ends;
  if (time_ms) DOHLE_RETURN_IF_ERROR(topic.FindOffsets(selected, *time_ms, targets));
  Table effect{{"partition", "start_offset", "new_start_offset", "end_offset"}};
  std::vector<int32_t> affected;
  for (auto& [partition, target] : targets) {
    if (offset > ends[partition]) return OffsetBeyondEnd(topic.name(), partition, *offset, ends[partition]);
    target = offset.value_or(target);
    if (target <= starts[partition]) continue;
    affected.push_back(partition);
    effect.rows.push_back({partition, starts[partition], target, ends[partition]});
  }
  const Report report{{{"topic", topic.name()}}, {{"partitions", effect}}};
  if (affected.empty()) return session.Done("There are no earlier records, so nothing was changed.", report);
  DOHLE_RETURN_IF_ERROR(session.Confirm(
      effect, fmt::format("Delete the records of {} before the new start offsets?", topic.name())));
  DOHLE_RETURN_IF_ERROR(DeleteRecordsBefore(session, topic, affected, targets));
  return session.Done(fmt::format("Trimmed topic {}.", topic.name()), report);
}

}  // namespace

CommandSpec TopicCreateCommand() {
  return {"create",
          "TOPIC...",
          "Creates topics.",
          RunTopicCreate,
          {{"-p,--partitions", "N",
            "Sets the number of partitions. The default is the cluster's num.partitions."},
           {"-r,--replicas", "N",
            "Sets the number of replicas. The default is the cluster's default.replication.factor."},
           {"-c,--config", "KEY=VALUE", "Gives the topic a setting. It may be repeated."},
           {"--if-not-exists", "", "Leaves an existing topic unchanged instead of failing."}},
          "  dohle topic create orders --partitions 6 --replicas 3 --config retention.ms=86400000"};
}

CommandSpec TopicAlterCommand() {
  return {
      "alter",
      "TOPIC",
      "Changes the settings of a topic, or adds partitions.",
      RunTopicAlter,
      {{"-p,--partitions", "N", "Raises the number of partitions to N."},
       {"-c,--config", "KEY=VALUE", "Changes a setting. It may be repeated."},
       {"--delete-config", "KEY", "Returns a setting to its default. It may be repeated."}},
      "The command asks before it adds partitions or makes a change that may delete records. "
      "Partitions cannot be removed again. Adding them sends most keys to another partition, and a consumer "
      "with auto.offset.reset=latest may skip the first records of a new partition. A topic with "
      "dohle.key.order.partitioner keeps the order of its keys and skips nothing, but grows only to a "
      "multiple of its partitions. The command then returns when all keys can be written again.\n\n"
      "  dohle topic alter orders --config retention.ms=3600000"};
}

CommandSpec TopicDeleteCommand() {
  return {"delete",
          "TOPIC...",
          "Deletes topics with all their records.",
          RunTopicDelete,
          {{"--if-exists", "", "Ignores a topic that does not exist."}},
          "The command first shows the number of records. That number is too high for a topic with "
          "compaction or transactions, because it counts offsets."};
}

CommandSpec TopicTrimCommand() {
  return {"trim",
          "TOPIC",
          "Deletes the records before an offset or a time.",
          RunTopicTrim,
          {{"-p,--partition", "IDS", "Trims only these partitions, such as 0,2. The default is all."},
           {"--offset", "N|end", "Keeps the records from this offset on. With end, it keeps none."},
           {"--time", "TIME", "Keeps the records from this time on, such as 2026-01-31T12:00:00Z or -7d."}},
          "  dohle topic trim orders --partition 2 --offset 1500\n"
          "  dohle topic trim orders --time -7d"};
}

}  // namespace dohle::cli
