#include "cli/link/link_status.h"

#include <utility>

#include "cli/configs/admin_calls.h"
#include "lib/link/client.h"

namespace dohle::cli {

StatusOr<link::LinkStatus> CallLink(Session& session, link::Request request, std::string_view action) {
  StatusOr<link::LinkStatus> status;
  DOHLE_RETURN_IF_ERROR(RetryAction(session, action, [&](kafka::client::ClusterClient& client) {
    status = session.Wait(link::Call(client, request));
    return status.status();
  }));
  return status;
}

Cell OrUnknown(Cell cell) {
  if (cell.json == "null") cell.text = "unknown";
  return cell;
}

Report LinkReport(const link::LinkStatus& status) {
  const auto if_set = [](const std::string& text) { return text.empty() ? Cell() : Cell(text); };
  Table topics{{"topic", "phase", "partitions", "lag_records", "lag_seconds", "missed_offsets"}},
      groups{{"group", "offsets", "active_on_source"}}, blockers{{"topic", "promotion_waits_for"}},
      warnings{{"topic", "warning"}}, problems{{"reason", "topic", "problem"}};
  for (const link::TopicStatus& topic : status.topics) {
    const Cell seconds = topic.lag_ms < 0 ? Cell() : Cell(static_cast<double>(topic.lag_ms / 100) / 10);
    topics.rows.push_back({topic.name, link::Name(topic.phase), topic.partitions,
                           IsMirror(topic) ? OrUnknown(Cell::IfKnown(topic.lag_records)) : Cell(),
                           IsMirror(topic) ? OrUnknown(seconds) : Cell(), topic.missed_offsets});
    for (const std::string& blocker : topic.blockers) blockers.rows.push_back({topic.name, blocker});
    for (const std::string& warning : topic.warnings) warnings.rows.push_back({topic.name, warning});
  }
  for (const link::GroupStatus& group : status.groups)
    groups.rows.push_back({group.name, link::Name(group.state), group.active_on_source});
  for (const link::Problem& problem : status.problems)
    problems.rows.push_back({link::Name(problem.reason), if_set(problem.topic), problem.message});
  return {{{"source", if_set(status.bootstrap_servers)},
           {"source_cluster_id", OrUnknown(if_set(status.source_cluster_id))},
           {"source_responds", status.source_listed},
           {"group_count", status.group_count}},
          {{"topics", std::move(topics)},
           {"groups", std::move(groups)},
           {"blockers", std::move(blockers)},
           {"warnings", std::move(warnings)},
           {"problems", std::move(problems)}}};
}

}  // namespace dohle::cli
