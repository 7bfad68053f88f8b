#include "cli/group/group_changes.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "cli/configs/topic_client.h"
#include "cli/group/group_requests.h"
#include "cli/group/log_ranges.h"
#include "cli/group/offset_plan.h"
#include "cli/group/offsets_csv.h"
#include "lib/base/shell_word.h"

namespace dohle::cli {
namespace {

constexpr size_t kMaxCsvBytes = 64 << 20;

// The coordinator has the last word, so a group whose members are unknown passes.
Status CheckInactive(Session& session, const Group& group) {
  if (group.member_count <= 0) return OkStatus();
  return FailedPreconditionError(
      "The group {0} is active, and its consumers own its offsets. Stop them, for example by "
      "scaling their Deployment to 0, and wait until `{1} group describe {0}` shows the state "
      "Empty. A crashed or static member stays until its session times out.",
      ShellWord(group.id), session.options().program);
}

// A group that does not exist has no offsets and an empty kind. Storing an offset creates it.
StatusOr<Group> ReadGroupToMove(Session& session, const std::string& id) {
  StatusOr<Group> group = ReadGroup(session, id);
  if (absl::IsNotFound(group.status())) {
    group.emplace().id = id;
    group->offsets.emplace();
  }
  return group;
}

StatusOr<Group> BeginMove(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(Group group, ReadGroupToMove(session, invocation.arguments[0]));
  if (const Status inactive = CheckInactive(session, group); !inactive.ok()) {
    if (!invocation.Has("--dry-run")) return inactive;
    session.Note(Message(inactive));
  }
  return group;
}

Status MoveOffsets(const Invocation& invocation, Session& session, const Group& group,
                   const OffsetGoals& goals, const LogRanges& ranges) {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<OffsetChange> plan, PlanOffsets(goals, *group.offsets, ranges));
  if (group.kind.empty())
    session.Note(fmt::format("The group {} does not exist yet. Storing offsets creates it.", group.id));
  if (group.kind == "share")
    session.Note(
        "A share group receives all records from the new offset again, even those that it has acknowledged.");
  Table table{{"topic", "partition", "old_offset", "new_offset", "new_lag"}};
  GroupOffsets offsets;
  for (const OffsetChange& change : plan) {
    table.rows.push_back({change.partition.topic, change.partition.partition.value(),
                          Cell::IfKnown(change.old_offset), change.new_offset, change.new_lag});
    offsets[change.partition] = change.new_offset;
    if (change.clamped)
      session.Note(fmt::format(
          "The requested offset is outside the log of {}, so the nearest offset, {}, replaces it.",
          ToString(change.partition), change.new_offset));
  }
  const bool dry_run = invocation.Has("--dry-run");
  const Report report{{{"group", group.id}, {"dry_run", dry_run}}, {{"partitions", table}}};
  if (dry_run) return session.options().json ? session.Print(report) : session.Print(table);

  DOHLE_RETURN_IF_ERROR(
      session.Confirm(table, fmt::format("Change these offsets of the group {}?", group.id)));
  // Kafka has no conditional commit, so the check directly precedes each attempt.
  const auto attempt = [&]() -> Status {
    DOHLE_ASSIGN_OR_RETURN(const Group current, ReadGroupToMove(session, group.id));
    DOHLE_RETURN_IF_ERROR(CheckInactive(session, current));
    DOHLE_RETURN_IF_ERROR(CheckPlanIsCurrent(plan, *current.offsets));
    return CommitGroupOffsets(session, current, offsets);
  };
  DOHLE_RETURN_IF_ERROR(session.Retry(attempt));
  return session.Done(fmt::format("Changed the offsets of the group {}.", group.id), report);
}

// For --to-time, the goal's value is the time, which the caller must replace with an offset.
StatusOr<OffsetGoal> ParseOffsetGoal(const Invocation& invocation, int64_t now_ms) {
  if (invocation.Has("--to") + invocation.Has("--to-time") + invocation.Has("--shift-by") != 1)
    return absl::InvalidArgumentError("Give exactly one of --to, --to-time and --shift-by.");
  OffsetGoal goal;
  const std::string to = invocation.Value("--to");
  if (invocation.Has("--to-time")) {
    DOHLE_ASSIGN_OR_RETURN(goal.value, invocation.TimeMs("--to-time", now_ms));
  } else if (invocation.Has("--shift-by")) {
    goal.kind = OffsetGoal::Kind::kShift;
    DOHLE_ASSIGN_OR_RETURN(goal.value, invocation.Integer("--shift-by", 0, INT64_MIN, INT64_MAX));
  } else if (to == "start" || to == "end") {
    goal.kind = to == "start" ? OffsetGoal::Kind::kStart : OffsetGoal::Kind::kEnd;
  } else if (!absl::SimpleAtoi(to, &goal.value) || goal.value < 0) {
    return InvalidArgumentError("--to takes start, end or an offset, but not \"{}\".", to);
  }
  return goal;
}

LogRanges RangesOfGoals(Session& session, const OffsetGoals& goals) {
  std::set<std::string> topics;
  for (const auto& [partition, goal] : goals) topics.insert(partition.topic);
  return ReadLogRanges(session, topics, session.options().timeout,
                       [&goals](const TopicPartition& partition) { return goals.contains(partition); });
}

// Omits the topics that do not exist.
StatusOr<TopicIdTexts> ReadTopicIds(Session& session, const GroupOffsets& offsets) {
  std::set<std::string> names;
  for (const auto& [partition, offset] : offsets) names.insert(partition.topic);
  TopicIdTexts ids;
  for (const std::string& name : names) {
    TopicClient topic(session, name);
    const Status status = topic.Open();
    if (absl::IsNotFound(status)) continue;
    DOHLE_RETURN_IF_ERROR(status);
    ids[name] = ToString(topic.id());
  }
  return ids;
}

// Compares the ids of topics rather than of clusters, because container images give all clusters the same id.
Status CheckOffsetsBelongHere(const GroupOffsets& offsets, const TopicIdTexts& exported,
                              const TopicIdTexts& current, const LogRanges& ranges) {
  for (const auto& [partition, offset] : offsets) {
    const auto before = exported.find(partition.topic), now = current.find(partition.topic);
    const auto range = ranges.partitions.find(partition);
    std::string evidence;
    if (before != exported.end() && now != current.end() && before->second != now->second) {
      evidence = fmt::format("The topic {} has the id {} in the file, but {} here.", partition.topic,
                             before->second, now->second);
    } else if (range != ranges.partitions.end() && range->second.end >= 0 && offset > range->second.end) {
      evidence = fmt::format("The file has the offset {} for {}, which ends at offset {}.", offset,
                             ToString(partition), range->second.end);
    } else {
      continue;
    }
    return FailedPreconditionError(
        "{} The offsets probably come from another cluster or from a deleted topic, so the group would skip "
        "or repeat records. Use `group reset --to-time` instead, or pass --force if the records have the "
        "same offsets here.",
        evidence);
  }
  return OkStatus();
}

Status DeleteTopicOffsets(const Invocation& invocation, Session& session) {
  if (invocation.arguments.size() != 1 || invocation.Values("--topic").size() != 1)
    return absl::InvalidArgumentError("With --topic, name one group and one topic.");
  const std::string topic = invocation.Value("--topic");
  DOHLE_ASSIGN_OR_RETURN(const Group group, ReadGroup(session, invocation.arguments[0]));
  if (group.kind == "share") DOHLE_RETURN_IF_ERROR(CheckInactive(session, group));
  GroupOffsets offsets;
  Table table{{"topic", "partition", "committed_offset"}};
  for (const auto& [partition, offset] : group.offsets.value_or(GroupOffsets())) {
    if (partition.topic != topic) continue;
    offsets[partition] = offset;
    table.rows.push_back({topic, partition.partition.value(), offset});
  }
  if (offsets.empty())
    return MakeStatus(StatusCode::kNotFound, "The group {} has no committed offsets for the topic {}.",
                      group.id, topic);
  DOHLE_RETURN_IF_ERROR(
      session.Confirm(table, fmt::format("Delete these offsets of the group {}?", group.id)));
  DOHLE_RETURN_IF_ERROR(DeleteGroupOffsets(session, group, offsets));
  return session.Done(fmt::format("Deleted the offsets of the group {} for the topic {}.", group.id, topic),
                      {{{"group", group.id}}, {{"partitions", table}}});
}

}  // namespace

Status RunGroupReset(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const OffsetGoal goal,
                         ParseOffsetGoal(invocation, session.env().clock.WallTimeMs()));
  DOHLE_ASSIGN_OR_RETURN(const std::vector<int32_t> indexes, invocation.Ids("--partition"));
  DOHLE_ASSIGN_OR_RETURN(const Group group, BeginMove(invocation, session));
  const std::vector<std::string> named = invocation.Values("--topic");
  const std::set<std::string> topics =
      named.empty() ? group.topics : std::set<std::string>(named.begin(), named.end());
  if (topics.empty())
    return MakeStatus(StatusCode::kNotFound,
                      "The group {} has no offsets. Check its name, or name a topic with --topic.", group.id);
  if (!indexes.empty() && topics.size() > 1)
    return absl::InvalidArgumentError("--partition applies to one topic. Name it with --topic.");

  OffsetGoals goals;
  for (const int32_t index : indexes) goals[{*topics.begin(), PartitionIndex(index)}] = goal;
  const LogRanges ranges = indexes.empty() ? ReadLogRanges(session, topics, session.options().timeout)
                                           : RangesOfGoals(session, goals);
  DOHLE_RETURN_IF_ERROR(ranges.status);
  if (indexes.empty()) {
    for (const std::string& topic : topics) {
      if (!ranges.partitions.contains({topic, PartitionIndex(0)}))
        return MakeStatus(StatusCode::kNotFound,
                          "The topic {} does not exist. Select other topics with --topic.", topic);
    }
    for (const auto& [partition, range] : ranges.partitions) goals[partition] = goal;
  }
  if (invocation.Has("--to-time")) {
    DOHLE_ASSIGN_OR_RETURN(const GroupOffsets found, ReadOffsetsAtTime(session, ranges, goal.value));
    for (const auto& [partition, offset] : found) goals[partition].value = offset;
  }
  return MoveOffsets(invocation, session, group, goals, ranges);
}

Status RunGroupExport(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const Group group, ReadGroup(session, invocation.arguments[0]));
  if (!group.offsets || group.offsets->empty())
    return MakeStatus(StatusCode::kNotFound, "The group {} has no committed offsets to export.", group.id);
  if (session.options().json) {
    Table table{{"topic", "partition", "committed_offset"}};
    for (const auto& [partition, offset] : *group.offsets)
      table.rows.push_back({partition.topic, partition.partition.value(), offset});
    return session.Print(table);
  }
  TopicIdTexts ids;
  if (!invocation.Has("--plain")) {
    DOHLE_ASSIGN_OR_RETURN(ids, ReadTopicIds(session, *group.offsets));
  }
  return session.terminal().Write(FormatTopicIds(ids) + FormatOffsetsCsv(*group.offsets));
}

Status RunGroupImport(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const std::string text,
                         session.terminal().ReadFile(invocation.arguments[1], kMaxCsvBytes));
  DOHLE_ASSIGN_OR_RETURN(const GroupOffsets offsets, ParseOffsetsCsv(text, invocation.arguments[0]));
  DOHLE_ASSIGN_OR_RETURN(const Group group, BeginMove(invocation, session));
  OffsetGoals goals;
  for (const auto& [partition, offset] : offsets) goals[partition].value = offset;
  const LogRanges ranges = RangesOfGoals(session, goals);
  DOHLE_RETURN_IF_ERROR(ranges.status);
  if (!invocation.Has("--force")) {
    DOHLE_ASSIGN_OR_RETURN(const TopicIdTexts ids, ReadTopicIds(session, offsets));
    DOHLE_RETURN_IF_ERROR(CheckOffsetsBelongHere(offsets, ParseTopicIds(text), ids, ranges));
  }
  return MoveOffsets(invocation, session, group, goals, ranges);
}

Status RunGroupDelete(const Invocation& invocation, Session& session) {
  if (invocation.Has("--topic")) return DeleteTopicOffsets(invocation, session);
  Table table{{"group", "kind", "state", "topics"}};
  for (const std::string& id : invocation.arguments) {
    DOHLE_ASSIGN_OR_RETURN(const Group group, ReadGroup(session, id));
    DOHLE_RETURN_IF_ERROR(CheckInactive(session, group));
    table.rows.push_back(
        {id, group.kind, group.state, std::vector<std::string>(group.topics.begin(), group.topics.end())});
  }
  DOHLE_RETURN_IF_ERROR(session.Confirm(table, table.rows.size() == 1
                                                   ? "Delete this group with all its offsets?"
                                                   : "Delete these groups with all their offsets?"));
  std::vector<std::string> deleted;
  Status status;
  for (const std::string& id : invocation.arguments) {
    status = DeleteGroup(session, id);
    if (!status.ok()) break;
    deleted.push_back(id);
  }
  if (!deleted.empty())
    status.Update(session.Done(
        fmt::format("Deleted the group{} {}.", deleted.size() == 1 ? "" : "s", Cell(deleted).text),
        {{{"deleted", deleted}}}));
  return status;
}

}  // namespace dohle::cli
