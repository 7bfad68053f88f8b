#include "cli/cluster/losses.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/configs/admin_calls.h"
#include "cli/configs/propagation.h"
#include "lib/kafka/client/loss_admin.h"

namespace dohle::cli {
namespace {

using kafka::Loss;
using kafka::MergedLoss;

bool IsAcknowledged(const MergedLoss& loss) { return loss.entries.front().acknowledged(); }

StatusOr<std::vector<MergedLoss>> ReadLosses(Session& session) {
  StatusOr<std::vector<Loss>> losses;
  DOHLE_RETURN_IF_ERROR(RetryAction(session, "list the losses", [&](kafka::client::ClusterClient& client) {
    losses = session.Wait(kafka::client::DescribeLosses(client));
    return losses.status();
  }));
  return kafka::MergeLosses(*std::move(losses));
}

Table LossTable(const std::vector<MergedLoss>& losses) {
  Table table{{"id", "topic", "partition", "kind", "first_offset", "last_offset", "time"}};
  for (const MergedLoss& loss : losses) {
    const Loss& first = loss.entries.front();
    table.rows.push_back({loss.id, first.topic.empty() ? Cell() : Cell(first.topic),
                          Cell::IfKnown(first.partition), kafka::LossKindName(loss.is_certain),
                          Cell::IfKnown(loss.first_offset), Cell::IfKnown(loss.end_offset - 1),
                          Cell::Time(first.time_ms)});
  }
  return table;
}

Status RunLosses(const Invocation& invocation, Session& session) {
  const bool all = invocation.Has("--acknowledged");
  const bool json = session.options().json;
  DOHLE_ASSIGN_OR_RETURN(std::vector<MergedLoss> losses, ReadLosses(session));
  if (!all) std::erase_if(losses, IsAcknowledged);
  Table table = LossTable(losses);
  if (all) table.columns.push_back("acknowledged");
  // The sentences are too long for a table, so people see them below it.
  if (json) table.columns.insert(table.columns.end(), {"causes", "set_aside"});
  std::vector<std::string> notes;
  for (size_t i = 0; i < losses.size(); ++i) {
    std::vector<std::string> causes, places;
    for (const Loss& entry : losses[i].entries) {
      causes.push_back(DescribeLoss(entry));
      if (!entry.set_aside.empty()) places.push_back(entry.set_aside);
    }
    std::vector<Cell>& row = table.rows[i];
    if (all) row.push_back(Cell::Time(IsAcknowledged(losses[i]) ? losses[i].entries[0].acknowledged_ms : -1));
    if (json) row.insert(row.end(), {Cell(causes), Cell(places)});
    if (!json) notes.insert(notes.end(), causes.begin(), causes.end());
  }
  DOHLE_RETURN_IF_ERROR(session.Print(table));
  for (const std::string& note : notes) session.Note(note);
  return OkStatus();
}

Status RunAcknowledgeLoss(const Invocation& invocation, Session& session) {
  const std::vector<std::string>& named = invocation.arguments;
  const std::vector<std::string> topics = invocation.Values("--topic");
  const bool all = invocation.Has("--all");
  if (all == (!named.empty() || !topics.empty()))
    return absl::InvalidArgumentError("Select the losses either with ids and --topic, or with --all.");
  DOHLE_ASSIGN_OR_RETURN(std::vector<MergedLoss> losses, ReadLosses(session));
  for (const std::string& id : named) {
    if (std::ranges::count(losses, id, &MergedLoss::id) > 0) continue;
    return MakeStatus(StatusCode::kNotFound,
                      "There is no loss {}. A loss gets a new id when a broker adds details to it. List the "
                      "losses with `{} cluster losses`.",
                      id, session.options().program);
  }
  std::erase_if(losses, [&](const MergedLoss& loss) {
    return IsAcknowledged(loss) || !(all || std::ranges::count(named, loss.id) > 0 ||
                                     std::ranges::count(topics, loss.entries.front().topic) > 0);
  });
  // The request names each entry, so that one that is found after the confirmation stays unacknowledged.
  std::vector<std::string> ids, shown_ids;
  for (const MergedLoss& loss : losses) {
    shown_ids.push_back(loss.id);
    for (const Loss& entry : loss.entries) ids.push_back(entry.id);
  }
  const Report report{{{"acknowledged", shown_ids}}};
  if (ids.empty()) return session.Done("No selected loss is unacknowledged.", report);
  DOHLE_RETURN_IF_ERROR(session.Confirm(LossTable(losses),
                                        "These losses will no longer be reported, and the records that are "
                                        "set aside can expire. Acknowledge them?"));
  DOHLE_RETURN_IF_ERROR(
      RetryAction(session, "acknowledge the losses", [&](kafka::client::ClusterClient& client) {
        return session.Wait(kafka::client::AcknowledgeLosses(client, ids));
      }));
  AwaitOnBrokers(session, [&](NodeId broker) -> StatusOr<bool> {
    DOHLE_ASSIGN_OR_RETURN(kafka::client::ClusterClient * client, session.Connect());
    DOHLE_ASSIGN_OR_RETURN(
        const std::vector<Loss> known,
        session.Wait(kafka::client::DescribeLosses(*client, kafka::client::Route::Broker(broker))));
    return std::ranges::none_of(known,
                                [&](const Loss& loss) { return loss.id == ids[0] && !loss.acknowledged(); });
  });
  return session.Done(
      fmt::format("Acknowledged {} {}.", losses.size(), losses.size() == 1 ? "loss" : "losses"), report);
}

}  // namespace

std::vector<CommandSpec> LossCommands() {
  return {
      {"losses",
       "",
       "Lists the records that the cluster has lost or set aside.",
       RunLosses,
       {{"--acknowledged", "", "Also lists the losses that were acknowledged."}},
       "A loss is certain if the records are known to have been committed, and possible otherwise. A missing "
       "offset is unknown. The sentences below the table give the causes, and the places where records are "
       "set "
       "aside. The command needs DescribeConfigs on the cluster."},
      {"acknowledge-loss",
       "[ID...]",
       "Ends the reports of a loss, and lets its set-aside records expire.",
       RunAcknowledgeLoss,
       {{"--topic", "TOPIC", "Selects all losses of this topic. The flag can be repeated."},
        {"--all", "", "Selects all losses."}},
       "Save the records that you need first, because a directory that is older than seven days is removed "
       "within minutes. The command needs DescribeConfigs and AlterConfigs on the cluster."}};
}

}  // namespace dohle::cli
