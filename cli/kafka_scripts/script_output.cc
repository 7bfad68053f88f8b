#include "cli/kafka_scripts/script_output.h"

#include <fmt/format.h>

#include <map>

#include "lib/base/aligned_text.h"

namespace dohle::cli {

std::vector<NamedTexts> RowTexts(const Report& report, std::string_view table_name) {
  std::vector<NamedTexts> rows;
  for (const auto& [name, table] : report.tables) {
    if (name != table_name) continue;
    for (const std::vector<Cell>& cells : table.rows) {
      NamedTexts& row = rows.emplace_back();
      for (size_t i = 0; i < cells.size(); ++i) row[table.columns[i]] = Printable(cells[i].text);
    }
  }
  return rows;
}

void AppendListItem(std::string& list, std::string_view separator, std::string_view item) {
  list.append(list.empty() ? "" : separator).append(item);
}

namespace {

NamedTexts FieldTexts(const Report& report) {
  NamedTexts texts;
  for (const auto& [name, cell] : report.fields) texts[name] = Printable(cell.text);
  return texts;
}

std::string PartitionLine(NamedTexts& row) {
  return fmt::format("\tTopic: {}\tPartition: {}\tLeader: {}\tReplicas: {}\tIsr: {}\n", row["topic"],
                     row["partition"], row["leader"] == "-" ? "none" : row["leader"], row["replicas"],
                     row["isr"] == "-" ? "" : row["isr"]);
}

}  // namespace

std::string FormatNames(const Report& report) {
  std::string out;
  for (const std::vector<Cell>& row : report.tables.front().second.rows) out += Printable(row[0].text) + '\n';
  return out;
}

std::string FormatTopics(const Report& report) {
  std::string out;
  for (NamedTexts& impaired : RowTexts(report, "")) out += PartitionLine(impaired);
  std::map<std::string, std::string> settings, partitions;
  for (NamedTexts& row : RowTexts(report, "configs"))
    AppendListItem(settings[row["topic"]], ",", row["setting"] + '=' + row["value"]);
  for (NamedTexts& row : RowTexts(report, "partitions")) partitions[row["topic"]] += PartitionLine(row);
  for (NamedTexts& row : RowTexts(report, "topics")) {
    const std::string& topic = row["topic"];
    out +=
        fmt::format("Topic: {}\tTopicId: {}\tPartitionCount: {}\tReplicationFactor: {}\tConfigs: {}\n{}",
                    topic, row["id"], row["partitions"], row["replicas"], settings[topic], partitions[topic]);
  }
  return out;
}

std::string FormatTopicSettings(const Report& report) {
  std::map<std::string, std::string> settings;
  for (NamedTexts& row : RowTexts(report, "configs"))
    settings[row["topic"]] += fmt::format("  {}={}\n", row["setting"], row["value"]);
  std::string out;
  for (NamedTexts& row : RowTexts(report, "topics"))
    out += fmt::format("Configs for topic {} are:\n{}", row["topic"], settings[row["topic"]]);
  return out;
}

std::string FormatApiVersions(const Report& report) {
  std::map<std::string, std::string> apis;
  for (NamedTexts& row : RowTexts(report, "apis"))
    AppendListItem(apis[row["broker"]], ",\n",
                   fmt::format("\t{}({}): {} to {}", row["api"], row["key"], row["min"], row["max"]));
  std::string out;
  for (NamedTexts& row : RowTexts(report, "brokers")) {
    out += fmt::format("{} (id: {} rack: {} isFenced: false) -> {}\n", row["address"], row["broker"],
                       row["rack"] == "-" ? "null" : row["rack"],
                       row["error"] == "-" ? "(\n" + apis[row["broker"]] + "\n)" : "ERROR: " + row["error"]);
  }
  return out;
}

std::string FormatClusterId(const Report& report) {
  return "Cluster ID: " + FieldTexts(report)["cluster_id"] + '\n';
}

std::string FormatQuorumStatus(const Report& report) {
  std::string voters, observers;
  for (NamedTexts& row : RowTexts(report, "nodes"))
    AppendListItem(row["role"] == "observer" ? observers : voters, ", ", "{\"id\": " + row["node"] + '}');
  NamedTexts fields = FieldTexts(report);
  return AlignedText({{"ClusterId:", fields["cluster_id"]},
                      {"LeaderId:", fields["leader"]},
                      {"LeaderEpoch:", fields["epoch"]},
                      {"HighWatermark:", fields["high_watermark"]},
                      {"CurrentVoters:", '[' + voters + ']'},
                      {"CurrentObservers:", '[' + observers + ']'}});
}

std::string FormatGroupOffsets(const Report& report) {
  const std::string group = FieldTexts(report)["group"];
  std::vector<TextRow> lines = {{"GROUP", "TOPIC", "PARTITION", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG",
                                 "CONSUMER-ID", "HOST", "CLIENT-ID"}};
  std::map<std::string, TextRow> members;
  for (NamedTexts& row : RowTexts(report, "members"))
    members[row["member_id"]] = {'/' + row["host"], row["client_id"]};
  for (NamedTexts& row : RowTexts(report, "partitions")) {
    const TextRow member = members.contains(row["members"]) ? members[row["members"]] : TextRow(2, "-");
    lines.push_back({group, row["topic"], row["partition"], row["committed_offset"], row["end_offset"],
                     row["lag"], row["members"], member[0], member[1]});
  }
  return '\n' + AlignedText(lines);
}

std::string FormatShareGroupNames(const Report& report) {
  std::string out;
  for (NamedTexts& row : RowTexts(report, "")) {
    if (row["kind"] == "share") out += row["group"] + '\n';
  }
  return out;
}

std::string FormatShareOffsets(const Report& report) {
  const std::string group = FieldTexts(report)["group"];
  std::vector<TextRow> lines = {{"GROUP", "TOPIC", "PARTITION", "START-OFFSET", "LAG"}};
  for (NamedTexts& row : RowTexts(report, "partitions"))
    lines.push_back({group, row["topic"], row["partition"], row["committed_offset"], row["lag"]});
  return '\n' + AlignedText(lines);
}

}  // namespace dohle::cli
