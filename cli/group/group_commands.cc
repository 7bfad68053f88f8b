#include "cli/group/group_commands.h"

#include <algorithm>
#include <cmath>

#include "cli/configs/settings.h"
#include "cli/group/group_changes.h"
#include "cli/group/group_requests.h"
#include "cli/group/lag_reader.h"

namespace dohle::cli {
namespace {

// This is enough for a leader to move. An offline partition must not hide the lag of the others for longer.
constexpr absl::Duration kLagPatience = absl::Seconds(5);

Cell TotalLagCell(const kafka::lag::GroupLag& lag) {
  if (lag.records) return *lag.records;
  Cell unknown;
  if (lag.minimum_records > 0) unknown.text = fmt::format(">={}", lag.minimum_records);
  return unknown;
}

Cell LagSecondsCell(const kafka::lag::GroupLag& lag) {
  return lag.seconds ? Cell(static_cast<int64_t>(std::ceil(*lag.seconds))) : Cell();
}

// People see a few words, and JSON has the name that the metrics use.
Cell VerdictCell(const kafka::lag::GroupVerdict& verdict) {
  if (verdict.verdict == kafka::lag::Verdict::kUnknown) return {};
  Cell cell(kafka::lag::VerdictName(verdict.verdict));
  cell.text = kafka::lag::VerdictSummary(verdict);
  return cell;
}

std::string Explanation(const kafka::lag::GroupSize& group, bool verdicts_reported) {
  if (verdicts_reported || group.verdict.verdict != kafka::lag::Verdict::kUnknown)
    return kafka::lag::VerdictText(group.group, group.verdict);
  return "The coordinator has sent no verdict. Apache Kafka never does. With --watch, this command judges "
         "the group itself within about 80 seconds.";
}

// Explains a classic group that waits for its members, which looks like an outage after one of them has crashed.
std::string RebalanceNote(const Group& group) {
  if (group.state != "PreparingRebalance") return "";
  return " The group is waiting for all of its members to join again. If one has crashed, the wait ends when "
         "its "
         "session.timeout.ms has passed, which is 45 seconds by default.";
}

// Adds the figures that people find in the explanation.
void AddVerdictFigures(const kafka::lag::GroupVerdict& verdict, Report& report) {
  const auto rate = [&](double value) {
    return verdict.verdict == kafka::lag::Verdict::kUnknown ? Cell() : Cell(value);
  };
  const bool has_bottleneck = verdict.bottleneck != kafka::lag::Bottleneck::kNone;
  const bool has_partition = !verdict.topic.empty();
  report.fields.insert(
      report.fields.end(),
      {{"bottleneck", has_bottleneck ? Cell(kafka::lag::BottleneckName(verdict.bottleneck)) : Cell()},
       {"catch_up_seconds", verdict.catch_up_seconds ? Cell(std::ceil(*verdict.catch_up_seconds)) : Cell()},
       {"written_per_second", rate(verdict.written_per_second)},
       {"read_per_second", rate(verdict.read_per_second)},
       {"verdict_topic", has_partition ? Cell(verdict.topic) : Cell()},
       {"verdict_partition", has_partition ? Cell(verdict.partition) : Cell()}});
}

Cell TextOrAbsent(const std::string& text) { return text.empty() ? Cell() : Cell(text); }

// People see "orders:0,1 refunds:0", and JSON has an object that maps each topic to its partitions.
Cell AssignmentCell(const std::set<TopicPartition>& assignment) {
  std::map<std::string_view, std::vector<int32_t>> topics;
  for (const TopicPartition& partition : assignment)
    topics[partition.topic].push_back(partition.partition.value());
  std::string text;
  std::string json;
  for (const auto& [topic, indexes] : topics) {
    text += fmt::format("{}{}:{}", text.empty() ? "" : " ", topic, Cell(indexes).text);
    json += fmt::format("{}{}:{}", json.empty() ? "" : ",", Cell(topic).json, Cell(indexes).json);
  }
  Cell cell = TextOrAbsent(text);
  cell.json = "{" + json + "}";
  return cell;
}

Table MemberTable(const Group& group, bool verbose) {
  Table table{{"member_id", "client_id", "host", "assignment"}};
  if (verbose)
    table.columns.insert(table.columns.end(), {"target_assignment", "epoch", "protocol", "instance_id"});
  for (const GroupMember& member : group.members) {
    table.rows.push_back({member.id, member.client_id, member.host, AssignmentCell(member.assignment),
                          member.target_assignment ? AssignmentCell(*member.target_assignment) : Cell(),
                          Cell::IfKnown(member.epoch), TextOrAbsent(member.protocol),
                          TextOrAbsent(member.instance_id.value_or(""))});
    table.rows.back().resize(table.columns.size());
  }
  return table;
}

Report GroupReport(const Group& group, const kafka::lag::ClusterLag& measured, bool verbose) {
  const kafka::lag::LagSnapshot& snapshot = *measured.snapshot;
  const kafka::lag::GroupLag lag = kafka::lag::LagByGroup(snapshot).at(0);
  // A partition has a list of members, because the members of a share group read the same partitions.
  std::map<TopicPartition, std::vector<std::string>> readers;
  for (const GroupMember& member : group.members) {
    for (const TopicPartition& partition : member.assignment) readers[partition].push_back(member.id);
  }
  Table partitions{
      {"topic", "partition", "start_offset", "committed_offset", "end_offset", "lag", "members"}};
  // A committed offset appears even if its topic cannot be described.
  std::map<TopicPartition, std::vector<Cell>> rows;
  for (const auto& [partition, offset] : group.offsets.value_or(GroupOffsets()))
    rows[partition] = {Cell(), offset, Cell(), Cell()};
  for (const kafka::lag::TopicLag& topic : lag.topics) {
    const auto logs =
        std::ranges::lower_bound(snapshot.topics, topic.topic, {}, &kafka::lag::TopicBounds::topic);
    for (const kafka::lag::PartitionLag& position : topic.partitions) {
      const auto bounds =
          logs->partitions[static_cast<size_t>(position.partition)].value_or(kafka::lag::LogBounds{-1, -1});
      rows[{topic.topic, PartitionIndex(position.partition)}] = {
          Cell::IfKnown(bounds.start), Cell::IfKnown(position.committed.value_or(-1)),
          Cell::IfKnown(bounds.end), Cell::IfKnown(kafka::lag::CurrentRecords(position).value_or(-1))};
    }
  }
  for (const auto& [partition, cells] : rows)
    partitions.rows.push_back({partition.topic, partition.partition.value(), cells[0], cells[1], cells[2],
                               cells[3], readers[partition]});
  Report report{{{"group", group.id},
                 {"kind", group.kind},
                 {"state", group.state},
                 {"coordinator", group.coordinator},
                 {"member_count", Cell::IfKnown(group.member_count)},
                 {"lag", TotalLagCell(lag)},
                 {"lag_seconds", LagSecondsCell(lag)},
                 {"verdict", VerdictCell(lag.group->verdict)},
                 {"consumers_needed", Cell::IfKnown(lag.group->verdict.consumers_needed.value_or(-1))},
                 {"explanation", Explanation(*lag.group, measured.verdicts_reported) + RebalanceNote(group)}},
                {{"partitions", std::move(partitions)}, {"members", MemberTable(group, verbose)}}};
  if (verbose) {
    report.fields.emplace_back("assignor", TextOrAbsent(group.assignor));
    report.fields.emplace_back("target_epoch", Cell::IfKnown(group.target_epoch));
  }
  return report;
}

Status RunGroupList(const Invocation&, Session& session) {
  const GroupList list = ReadAllGroups(session);
  if (list.groups.empty()) DOHLE_RETURN_IF_ERROR(list.status);
  kafka::lag::LagMeter meter(session.env().clock);
  const kafka::lag::ClusterLag measured = ReadLag(session, meter, list.groups, kLagPatience);
  // Both lists are sorted by id.
  const std::vector<kafka::lag::GroupLag> lags = kafka::lag::LagByGroup(*measured.snapshot);
  Table table{{"group", "kind", "state", "members", "lag", "verdict"}};
  if (session.options().json) table.columns.insert(table.columns.end(), {"minimum_lag", "lag_seconds"});
  for (const Group& group : list.groups) {
    const kafka::lag::GroupLag& lag = lags.at(table.rows.size());
    table.rows.push_back({group.id, group.kind, group.state, Cell::IfKnown(group.member_count),
                          TotalLagCell(lag), VerdictCell(lag.group->verdict)});
    if (session.options().json)
      table.rows.back().insert(table.rows.back().end(), {Cell(lag.minimum_records), LagSecondsCell(lag)});
  }
  DOHLE_RETURN_IF_ERROR(session.Print(table));
  return list.status.ok() ? measured.status : list.status;
}

Status RunGroupDescribe(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const absl::Duration interval, invocation.Duration("--interval", absl::Seconds(2)));
  if (interval < absl::Milliseconds(10))
    return absl::InvalidArgumentError("--interval must be at least 10ms.");
  const bool watch = invocation.Has("--watch");
  kafka::lag::LagMeter meter(session.env().clock);
  for (bool first = true;; first = false) {
    const StatusOr<Group> group = ReadGroup(session, invocation.arguments[0]);
    Status problem = group.status();
    Report report{{{"group", invocation.arguments[0]}, {"lag", Cell()}}};
    if (group.ok()) {
      const kafka::lag::ClusterLag measured =
          ReadLag(session, meter, {&*group, 1}, watch ? interval : kLagPatience);
      report = GroupReport(*group, measured, invocation.Has("--verbose") || session.options().json);
      if (session.options().json) AddVerdictFigures(measured.snapshot->groups.at(0).verdict, report);
      problem = measured.status;
    } else if (first || !IsTransient(problem)) {
      return problem;
    }
    if (!watch) {
      problem.Update(session.Print(report));
      return problem;
    }
    report.fields.emplace_back("time", Cell::Time(session.env().clock.WallTimeMs()));
    if (!problem.ok()) report.fields.emplace_back("problem", Message(problem));
    DOHLE_RETURN_IF_ERROR(session.Redraw(report));
    session.Sleep(interval);
  }
}

ConfigResource GroupResource(const Invocation& invocation) {
  return {ConfigResource::Kind::kGroup, invocation.arguments[0]};
}

Status RunGroupConfigList(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const auto settings,
                         ListSettings(session, GroupResource(invocation), invocation.Has("--all")));
  return session.Print(SettingsTable(settings));
}

Status RunGroupConfigSet(const Invocation& invocation, Session& session) {
  const std::vector<std::string> pairs(invocation.arguments.begin() + 1, invocation.arguments.end());
  DOHLE_ASSIGN_OR_RETURN(const auto changes, ParseSettingChanges(pairs, {}));
  return AlterSettingsAndReport(session, GroupResource(invocation), changes);
}

Status RunGroupConfigUnset(const Invocation& invocation, Session& session) {
  const std::vector<std::string> keys(invocation.arguments.begin() + 1, invocation.arguments.end());
  DOHLE_ASSIGN_OR_RETURN(const auto changes, ParseSettingChanges({}, keys));
  return AlterSettingsAndReport(session, GroupResource(invocation), changes);
}

}  // namespace

Subject GroupCommands() {
  constexpr Flag kDryRun{"--dry-run", "", "Shows the old and the new offsets, and changes nothing."};
  constexpr std::string_view kLagDetails =
      "The lag is the number of records that the group can still read, as in the metrics. It is unknown, and "
      "shown as \"-\", if a partition is offline, if its committed offset lies beyond the end, or if a "
      "running consumer of Apache Kafka has not committed one. A total such as \">=12\" leaves out such "
      "partitions, and is "
      "null in JSON. The committed offset of a share group is its oldest unfinished record. Without the "
      "permission to read the topic, the lag includes transaction markers, and the lag in seconds is "
      "unknown.\n\n"
      "The verdict states whether the group keeps up, catches up, falls behind, is stuck or is stopped. It "
      "comes "
      "from the group's coordinator, which needs 20 to 80 seconds to judge a new group. Apache Kafka gives "
      "no "
      "verdict, but `describe --watch` forms its own.";
  return {
      "group",
      "Inspects groups of every kind and changes their offsets.",
      {{"list",
        "",
        "Lists the groups with their total lag and their verdict.",
        RunGroupList,
        {},
        kLagDetails},
       {"describe",
        "GROUP",
        "Shows why a group lags, its members, and the lag of each partition.",
        RunGroupDescribe,
        {{"-w,--watch", "", "Keeps the output up to date until you interrupt the command."},
         {"--interval", "DURATION", "Waits this long between the updates of --watch. The default is 2s."},
         {"--verbose", "",
          "Also shows the assignor, the epochs, the target assignments and the members' protocols."}},
        kLagDetails},
       {"reset",
        "GROUP",
        "Moves the offsets of a group whose consumers are stopped.",
        RunGroupReset,
        {{"-t,--topic", "TOPIC",
          "Selects a topic. It may be repeated. The default is all topics of the group."},
         {"-p,--partition", "IDS", "Selects partitions, such as 0,2. The default is all partitions."},
         {"--to", "start|end|N", "Moves to the first record, behind the last record, or to the offset N."},
         {"--to-time", "TIME",
          "Moves to the first record at or after a time, such as 2026-01-31T12:00:00Z or -15m."},
         {"--shift-by", "N", "Skips N offsets, or goes back if N is negative."},
         kDryRun},
        "An offset outside the log is replaced with the nearest end of the log. These examples skip one "
        "record and repeat the last hour:\n\n"
        "  dohle group reset billing --topic orders --partition 2 --shift-by 1\n"
        "  dohle group reset billing --to-time -1h"},
       {"export",
        "GROUP",
        "Prints a group's offsets as CSV lines of the form TOPIC,PARTITION,OFFSET.",
        RunGroupExport,
        {{"--plain", "",
          "Omits the lines with the ids of the topics, so that Apache Kafka's tool can read the file."}}},
       {"import",
        "GROUP FILE",
        "Sets a group's offsets to those in a CSV file.",
        RunGroupImport,
        {kDryRun, {"--force", "", "Accepts offsets that appear to come from another cluster."}},
        "The file comes from `dohle group export` or from Apache Kafka's tool, and \"-\" means standard "
        "input. Other partitions keep their offsets. The consumers must be stopped. The command refuses an "
        "offset beyond the end of its partition, and the offsets of a topic whose id has changed since the "
        "export."},
       {"delete",
        "GROUP...",
        "Deletes groups, or one group's offsets for a topic.",
        RunGroupDelete,
        {{"-t,--topic", "TOPIC",
          "Deletes only the offsets for this topic, to which no member may be subscribed."}}},
       {"config list",
        "GROUP",
        "Lists the settings of a group.",
        RunGroupConfigList,
        {{"--all", "", "Includes the settings that have their default."}}},
       {"config set", "GROUP KEY=VALUE...", "Changes settings of a group.", RunGroupConfigSet},
       {"config unset", "GROUP KEY...", "Restores the defaults of a group's settings.",
        RunGroupConfigUnset}}};
}

}  // namespace dohle::cli
