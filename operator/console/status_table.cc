#include "operator/console/status_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/base/aligned_text.h"
#include "lib/base/byte_size_text.h"
#include "lib/base/count_text.h"
#include "lib/base/screen_text.h"
#include "lib/base/text_list.h"

namespace dohle {
namespace {

// Returns the name of a resource in log lines. It includes the namespace unless that is "default".
std::string LoggedName(const std::string& ns, const std::string& name) {
  return ns == "default" ? name : ns + "/" + name;
}

std::string Lag(const TopicRow& topic) {
  if (!topic.largest_lag) return std::string(topic.records_in_per_second.known() ? "-" : api::kUnknown);
  if (topic.largest_lag->records < 0)
    return fmt::format("offset beyond the end ({})", topic.largest_lag->group);
  return fmt::format("{}, {:.0f} s ({})", CountText(topic.largest_lag->records, "record"),
                     topic.largest_lag->seconds, topic.largest_lag->group);
}

std::string AttentionMessage(const std::vector<api::Condition>& conditions) {
  const api::Condition* degraded = api::FindCondition(conditions, "Degraded");
  if (degraded != nullptr && degraded->status == "True") return degraded->message;
  const api::Condition* ready = api::FindCondition(conditions, "Ready");
  if (ready != nullptr && (ready->status != "True" || ready->reason == "SettingKept")) return ready->message;
  for (const char* type : {"Progressing", "DiffersFromSpec"}) {
    const api::Condition* condition = api::FindCondition(conditions, type);
    // Single steps finish too quickly to be read, so only longer operations are shown.
    if (condition != nullptr && condition->status == "True" && condition->reason != "Pending")
      return condition->message;
  }
  return "";
}

api::Observed<bool> Ready(const std::vector<api::Condition>& conditions) {
  const api::Condition* ready = api::FindCondition(conditions, "Ready");
  if (ready == nullptr || ready->status == api::kUnknown) return {};
  return api::Observed(ready->status == "True");
}

std::string ReadyCell(bool ready) { return ready ? "yes" : "no"; }
std::string CountCell(int64_t count) { return std::to_string(count); }
std::string SizeCell(int64_t bytes) { return BytesText(static_cast<double>(bytes)); }
std::string RateCell(double bytes) { return BytesText(bytes) + "/s"; }

// Returns the key by which topics are sorted. Those with unknown traffic come last.
double TrafficRank(const TopicRow* topic) {
  const api::Observed<double> traffic = topic->bytes_in_per_second + topic->bytes_out_per_second;
  return traffic.known() ? *traffic.get() : -1;
}

std::string Bootstrap(const api::ClusterStatus& cluster) {
  std::vector<std::string> servers;
  for (const api::ListenerStatus& listener : cluster.listeners) {
    if (!listener.bootstrap.empty()) servers.push_back(listener.bootstrap);
  }
  return fmt::format("{}", fmt::join(servers, ","));
}

// Other clients choose the names of groups, and messages quote files and logs. A control character in them would
// move the cursor.
std::string WithoutControls(std::string text) {
  std::ranges::replace_if(text, [](unsigned char c) { return c < ' ' || c == 0x7f; }, ' ');
  return text;
}

std::string Shortened(std::string_view text, size_t columns) {
  if (text.size() <= columns || columns < 4) return std::string(text.substr(0, columns));
  return fmt::format("{}...", text.substr(0, columns - 3));
}

// `replicas` counts only the brokers that have a Pod, so it would hide the missing ones.
std::string BrokersCell(const api::ClusterStatus& status) {
  if (!status.brokers_summary.empty()) return status.brokers_summary;
  return fmt::format("{}/{}", status.ready_replicas.Text(CountCell), status.replicas);
}

std::string ClusterLines(const TableInput& input) {
  std::vector<TextRow> rows = {{"CLUSTER", "PHASE", "BROKERS", "LEADERS", "BYTES", "BOOTSTRAP"}};
  for (const auto& [name, status] : input.clusters) {
    api::Observed<int64_t> leaders, bytes;
    if (!status.brokers.empty()) leaders = bytes = api::Observed<int64_t>(0);
    for (const api::BrokerStatus& broker : status.brokers) {
      leaders = leaders + broker.leaders;
      bytes = bytes + broker.bytes;
    }
    const std::string bootstrap = Bootstrap(status);
    rows.push_back({LoggedName(name.ns, name.name), api::PhaseName(status.phase), BrokersCell(status),
                    leaders.Text(CountCell), bytes.Text(SizeCell), bootstrap.empty() ? "-" : bootstrap});
  }
  return AlignedText(rows);
}

// Returns the problems after an empty line, or an empty string if there are none.
std::string ProblemLines(const TableInput& input) {
  std::vector<std::string> problems = input.errors;
  for (const auto& [name, status] : input.clusters) {
    const std::string message = AttentionMessage(status.conditions);
    if (!message.empty())
      problems.push_back(fmt::format("Cluster {}: {}", LoggedName(name.ns, name.name), message));
  }
  // A Cluster that is down gives all of its Topics the same message.
  std::map<std::string_view, std::pair<const TopicRow*, size_t>> first_and_others;
  for (const TopicRow& topic : input.topics) {
    if (topic.message.empty()) continue;
    const auto [entry, is_first] = first_and_others.try_emplace(topic.message, &topic, 0);
    if (!is_first) ++entry->second.second;
  }
  for (const auto& [message, topics] : first_and_others) {
    problems.push_back(fmt::format("Topic {}{}: {}", LoggedName(topics.first->ns, topics.first->name),
                                   topics.second == 0 ? "" : fmt::format(" and {} more", topics.second),
                                   message));
  }
  std::string text = problems.empty() ? "" : "\n";
  for (const std::string& problem : problems)
    text += WithoutControls(input.adapt_advice ? input.adapt_advice(problem) : problem) + "\n";
  return text;
}

// Returns at most `room` lines, the first of which is empty.
std::string TopicLines(const std::vector<TopicRow>& topics, size_t columns, size_t room) {
  if (topics.empty() || room < 3) return "";
  std::vector<const TopicRow*> ordered;
  for (const TopicRow& topic : topics) ordered.push_back(&topic);
  std::stable_sort(ordered.begin(), ordered.end(),
                   [](const TopicRow* a, const TopicRow* b) { return TrafficRank(a) > TrafficRank(b); });
  if (ordered.size() > room - 2) ordered.resize(room - 3);
  // One long name must not push the figures of all Topics off the screen.
  const size_t name_columns = std::max<size_t>(columns * 3 / 10, 8);
  std::vector<TextRow> rows = {{"TOPIC", "READY", "PARTITIONS", "BYTES", "IN", "OUT", "LARGEST LAG"}};
  for (const TopicRow* topic : ordered) {
    rows.push_back({Shortened(LoggedName(topic->ns, topic->name), name_columns), topic->ready.Text(ReadyCell),
                    topic->partitions > 0 ? CountCell(topic->partitions) : std::string(api::kUnknown),
                    topic->bytes.Text(SizeCell), topic->bytes_in_per_second.Text(RateCell),
                    topic->bytes_out_per_second.Text(RateCell), WithoutControls(Lag(*topic))});
  }
  std::string table = AlignedText(rows);
  if (ordered.size() < topics.size())
    table += fmt::format("... and {}\n", CountText(topics.size() - ordered.size(), "more topic"));
  std::string text = "\n";
  for (const std::string_view line : NonEmptyParts(table, '\n')) text += Shortened(line, columns) + "\n";
  return text;
}

}  // namespace

TopicRow RowOf(const k8s::ObjectName& name, const api::TopicStatus& status) {
  TopicRow row;
  row.ns = name.ns;
  row.name = name.name;
  row.ready = Ready(status.conditions);
  row.message = AttentionMessage(status.conditions);
  row.partitions = status.partitions;
  row.SetMetrics(status);
  return row;
}

std::string StatusTable(const TableInput& input, size_t columns, size_t rows) {
  size_t room = std::max<size_t>(rows, 2) - 1;
  size_t hint_rows = 1;
  for (const std::string& hint : input.hints) hint_rows += ScreenRows(hint, columns);
  const std::string head =
      WrappedText(ClusterLines(input) + ProblemLines(input), columns, room - std::min(hint_rows, room / 3));
  room -= ScreenRows(head, columns);
  std::string hints;
  for (const std::string& hint : input.hints) {
    const std::string lines = (hints.empty() ? "\n" : "") + WithoutControls(hint) + "\n";
    if (ScreenRows(lines, columns) > room) continue;
    room -= ScreenRows(lines, columns);
    hints += lines;
  }
  return head + TopicLines(input.topics, columns, room) + hints;
}

std::vector<std::string> ChangedLines::Update(const TableInput& input) {
  StringMap<Reported> before = std::exchange(reported_, {});
  std::vector<std::string> lines;
  const auto add = [&](const std::string& what, const std::string& text) {
    const Reported now{std::hash<std::string>()(text), !text.empty()};
    if (!reported_.emplace(what, now).second) return;
    const auto old = before.extract(what);
    if (old.empty() || old.mapped().fingerprint != now.fingerprint)
      lines.push_back(text.empty() ? what : what + " is " + text);
  };
  for (const std::string& error : input.errors) add(error, "");
  for (const std::string& hint : input.hints) add(hint, "");
  for (const auto& [name, status] : input.clusters) {
    const std::string message = AttentionMessage(status.conditions);
    const std::string bootstrap = Bootstrap(status);
    const std::string offer =
        bootstrap.empty() ? ", but has no address for clients" : " and accepts clients at " + bootstrap;
    add("Cluster " + LoggedName(name.ns, name.name),
        api::PhaseName(status.phase) + (status.phase == api::ClusterPhase::kReady ? offer : "") +
            (message.empty() ? "" : ": " + message));
  }
  for (const TopicRow& topic : input.topics) {
    add("Topic " + LoggedName(topic.ns, topic.name),
        (topic.ready == api::Observed(true) ? "ready with " + CountText(topic.partitions, "partition")
                                            : "not ready") +
            (topic.message.empty() ? "" : ": " + topic.message));
  }
  std::vector<std::string> gone;
  for (const auto& [what, old] : before) {
    if (old.is_resource) gone.push_back(what + " is no longer managed, because its resource was deleted");
  }
  std::sort(gone.begin(), gone.end());
  lines.insert(lines.end(), gone.begin(), gone.end());
  return lines;
}

}  // namespace dohle
