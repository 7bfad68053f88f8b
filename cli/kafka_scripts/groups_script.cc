// Implements the forms of kafka-consumer-groups.sh that cover several groups or move offsets.

#include <algorithm>
#include <set>

#include "absl/strings/str_replace.h"
#include "cli/configs/admin_calls.h"
#include "cli/group/group_commands.h"
#include "cli/group/group_requests.h"
#include "cli/kafka_scripts/script_output.h"
#include "cli/kafka_scripts/script_steps.h"
#include "lib/base/java_text.h"
#include "lib/kafka/client/group_admin.h"

namespace dohle::cli {
namespace {

StatusOr<std::set<std::string>> ScriptGroupIds(const Invocation& invocation, Session& session) {
  const std::vector<std::string> named = invocation.Values("--group");
  if (named.empty() != invocation.Has("--all-groups"))
    return absl::InvalidArgumentError("Pass either --group or --all-groups.");
  std::set<std::string> ids(named.begin(), named.end());
  if (!ids.empty()) return ids;
  DOHLE_RETURN_IF_ERROR(RetryAction(session, "list the groups", [&](kafka::client::ClusterClient& client) {
    const kafka::client::GroupListings listings =
        session.Wait(kafka::client::GroupAdmin(client).ListGroups());
    for (const kafka::client::GroupListing& group : listings.groups) {
      if (group.protocol_type.empty() || group.protocol_type == "consumer") ids.insert(group.id);
    }
    return listings.status;
  }));
  return ids;
}

// Returns the flags for `group reset`, or with --from-file those for `group import`.
StatusOr<Invocation> ScriptResetGoal(const Invocation& invocation) {
  std::vector<std::pair<std::string, std::string>> goals;
  if (invocation.Has("--to-earliest")) goals.emplace_back("--to", "start");
  if (invocation.Has("--to-latest")) goals.emplace_back("--to", "end");
  if (invocation.Has("--to-offset")) goals.emplace_back("--to", invocation.Value("--to-offset"));
  if (invocation.Has("--to-current")) goals.emplace_back("--shift-by", "0");
  if (invocation.Has("--shift-by")) goals.emplace_back("--shift-by", invocation.Value("--shift-by"));
  // Apache Kafka's tool moves an offset that lies outside the log to the nearest end.
  if (invocation.Has("--from-file")) goals.emplace_back("--force", "");
  if (invocation.Has("--to-datetime")) {
    const std::string time = invocation.Value("--to-datetime");
    const bool has_zone = time.find_first_of("Z+-", time.find('T')) != std::string::npos;
    goals.emplace_back("--to-time", has_zone ? time : time + 'Z');
  }
  if (invocation.Has("--by-duration")) {
    const std::optional<double> seconds = ParseJavaDurationSeconds(invocation.Value("--by-duration"));
    if (!seconds || *seconds < 0)
      return absl::InvalidArgumentError("--by-duration must be a duration such as PT1H.");
    goals.emplace_back("--to-time", fmt::format("-{:.3f}s", *seconds));
  }
  if (goals.size() != 1)
    return absl::InvalidArgumentError("Give exactly one goal, such as --to-earliest or --to-offset.");
  if (invocation.Has("--topic") + invocation.Has("--all-topics") != 1 && !invocation.Has("--from-file"))
    return absl::InvalidArgumentError("Pass either --topic or --all-topics.");
  if (invocation.Has("--dry-run") && invocation.Has("--execute"))
    return absl::InvalidArgumentError("Pass only one of --dry-run and --execute.");
  Invocation goal;
  goal.flags[goals[0].first] = {goals[0].second};
  return goal;
}

// Returns one step for each topic. --all-topics selects only the partitions that have a committed offset.
std::vector<Invocation> ScriptResetSteps(const Invocation& invocation, Invocation goal,
                                         const std::string& group, const GroupOffsets& committed) {
  goal.arguments = {group};
  if (invocation.Has("--from-file")) {
    goal.arguments.push_back(invocation.Value("--from-file"));
    return {goal};
  }
  std::map<std::string, std::vector<std::string>> partitions;
  for (const std::string& text : invocation.Values("--topic")) {
    const size_t colon = text.find(':');
    std::vector<std::string>& lists = partitions[text.substr(0, colon)];
    if (colon != std::string::npos) lists.push_back(text.substr(colon + 1));
  }
  if (invocation.Has("--all-topics")) {
    for (const auto& [partition, offset] : committed)
      partitions[partition.topic].push_back(std::to_string(partition.partition.value()));
  }
  std::vector<Invocation> steps;
  for (const auto& [topic, lists] : partitions) {
    steps.push_back(goal);
    steps.back().flags["--topic"] = {topic};
    if (!lists.empty()) steps.back().flags["--partition"] = lists;
  }
  return steps;
}

// Appends the new offsets to `rows`.
Status ResetScriptGroup(const Invocation& invocation, Session& session, const Invocation& goal,
                        const std::string& id, std::vector<NamedTexts>& rows) {
  const StatusOr<Group> group = ReadGroup(session, id);
  if (!absl::IsNotFound(group.status())) DOHLE_RETURN_IF_ERROR(group.status());
  if (group.ok() && group->member_count > 0) {
    // Apache Kafka's tool also continues with the other groups, and exits with code 0.
    return session.terminal().Write(
        fmt::format("\nError: Assignments can only be reset if the group '{}' is inactive, but the current "
                    "state is {}.\n",
                    Printable(id), Printable(group->state)));
  }
  const std::vector<Invocation> steps = ScriptResetSteps(
      invocation, goal, id, group.ok() ? group->offsets.value_or(GroupOffsets()) : GroupOffsets());
  // A first pass finds a mistake in a later topic before anything has changed.
  for (const bool dry_run : {true, false}) {
    const bool is_last = dry_run != invocation.Has("--execute");
    if (!is_last && (!dry_run || steps.size() == 1)) continue;
    for (Invocation step : steps) {
      if (dry_run) step.flags["--dry-run"] = {};
      DOHLE_ASSIGN_OR_RETURN(
          const Report report,
          RunStep(session, GroupCommands(), invocation.Has("--from-file") ? "import" : "reset", step));
      if (!is_last) continue;
      for (NamedTexts& row : RowTexts(report, dry_run ? "" : "partitions")) {
        row["group"] = Printable(id);
        rows.push_back(std::move(row));
      }
    }
  }
  return OkStatus();
}

std::string NewOffsetsText(const Invocation& invocation, std::vector<NamedTexts> rows) {
  std::string out;
  if (invocation.Has("--export")) {
    for (NamedTexts& row : rows) {
      std::string group = row["group"];
      if (group.find_first_of(",\"") != std::string::npos)
        group = '"' + absl::StrReplaceAll(group, {{"\"", "\"\""}}) + '"';
      if (invocation.Values("--group").size() != 1) out += group + ',';
      out += fmt::format("{},{},{}\n", row["topic"], row["partition"], row["new_offset"]);
    }
    return out + '\n';
  }
  rows.insert(
      rows.begin(),
      NamedTexts{
          {"group", "GROUP"}, {"topic", "TOPIC"}, {"partition", "PARTITION"}, {"new_offset", "NEW-OFFSET"}});
  size_t group_width = 15, topic_width = 15;
  for (NamedTexts& row : rows) {
    group_width = std::max(group_width, row["group"].size());
    topic_width = std::max(topic_width, row["topic"].size());
  }
  for (NamedTexts& row : rows) {
    out += fmt::format("{:<{}} {:<{}} {:<10} {}\n", row["group"], group_width, row["topic"], topic_width,
                       row["partition"], row["new_offset"]);
  }
  return '\n' + out;
}

}  // namespace

Status DescribeGroupsScript(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const std::set<std::string> ids, ScriptGroupIds(invocation, session));
  Status first_error;
  for (const std::string& id : ids) {
    Report report;
    const Status status =
        RunStep(session, GroupCommands(), "describe", {.arguments = {id}}, &report).status();
    // A group may have been deleted since the listing.
    if (!absl::IsNotFound(status) || !invocation.Has("--all-groups")) first_error.Update(status);
    if (!report.tables.empty()) DOHLE_RETURN_IF_ERROR(session.terminal().Write(FormatGroupOffsets(report)));
  }
  return first_error;
}

Status ResetOffsetsScript(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const Invocation goal, ScriptResetGoal(invocation));
  DOHLE_ASSIGN_OR_RETURN(const std::set<std::string> ids, ScriptGroupIds(invocation, session));
  if (!invocation.Has("--execute") && !invocation.Has("--dry-run"))
    session.Note("WARN: No action will be performed as the --execute option is missing.");
  std::vector<NamedTexts> rows;
  Status first_error;
  for (const std::string& id : ids) first_error.Update(ResetScriptGroup(invocation, session, goal, id, rows));
  if (first_error.ok() || !rows.empty())
    first_error.Update(session.terminal().Write(NewOffsetsText(invocation, rows)));
  return first_error;
}

}  // namespace dohle::cli
