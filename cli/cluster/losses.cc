#include "cli/cluster/losses.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/configs/admin_calls.h"
#include "cli/configs/propagation.h"
#include "lib/kafka/client/loss_admin.h"

namespace dohle::cli {
namespace {

using kafka::Loss;

StatusOr<std::vector<Loss>> ReadLosses(Session& session) {
  StatusOr<std::vector<Loss>> losses;
  DOHLE_RETURN_IF_ERROR(RetryAction(session, "list the losses", [&](kafka::client::ClusterClient& client) {
    losses = session.Wait(kafka::client::DescribeLosses(client));
    return losses.status();
  }));
  return losses;
}

Table LossTable(const std::vector<Loss>& losses, bool with_acknowledgement) {
  Table table{{"id", "topic", "partition", "first_offset", "last_offset", "cause", "time", "restore_point",
               "broker", "set_aside"}};
  if (with_acknowledgement) table.columns.push_back("acknowledged");
  for (const Loss& loss : losses) {
    table.rows.push_back(
        {loss.id, loss.topic.empty() ? Cell() : Cell(loss.topic), Cell::IfKnown(loss.partition),
         Cell::IfKnown(loss.first_offset), Cell::IfKnown(loss.end_offset - 1), LossCauseName(loss.cause),
         Cell::Time(loss.time_ms), Cell::IfKnown(loss.restore_point ? loss.restore_point->sequence : -1),
         NodeId(loss.has_directory() ? loss.broker : -1),
         loss.set_aside.empty() ? Cell() : Cell(loss.set_aside)});
    if (with_acknowledgement)
      table.rows.back().push_back(Cell::Time(loss.acknowledged() ? loss.acknowledged_ms : -1));
  }
  return table;
}

Status RunLosses(const Invocation& invocation, Session& session) {
  const bool all = invocation.Has("--acknowledged");
  DOHLE_ASSIGN_OR_RETURN(std::vector<Loss> losses, ReadLosses(session));
  std::erase_if(losses, [&](const Loss& loss) { return loss.acknowledged() && !all; });
  for (const Loss& loss : losses) {
    const bool partly_restorable = loss.restore_point && loss.restore_point->sequence >= 0 &&
                                   loss.restore_point->end_offset < loss.end_offset;
    if (loss.cause == kafka::LossCause::kNotListed || partly_restorable) session.Note(DescribeLoss(loss));
  }
  return session.Print(LossTable(losses, all));
}

Status RunAcknowledgeLoss(const Invocation& invocation, Session& session) {
  const std::vector<std::string>& named = invocation.arguments;
  const std::vector<std::string> topics = invocation.Values("--topic");
  const bool all = invocation.Has("--all");
  if (all == (!named.empty() || !topics.empty()))
    return absl::InvalidArgumentError("Select the losses either with ids and --topic, or with --all.");
  DOHLE_ASSIGN_OR_RETURN(std::vector<Loss> losses, ReadLosses(session));
  for (const std::string& id : named) {
    if (std::ranges::count(losses, id, &Loss::id) > 0) continue;
    return MakeStatus(StatusCode::kNotFound, "There is no loss {}. List the losses with `{} cluster losses`.",
                      id, session.options().program);
  }
  std::erase_if(losses, [&](const Loss& loss) {
    return loss.acknowledged() ||
           !(all || std::ranges::count(named, loss.id) > 0 || std::ranges::count(topics, loss.topic) > 0);
  });
  // The request names each loss, so that one that is found after the confirmation stays unacknowledged.
  std::vector<std::string> ids;
  for (const Loss& loss : losses) ids.push_back(loss.id);
  const Report report{{{"acknowledged", ids}}};
  if (ids.empty()) return session.Done("No selected loss is unacknowledged.", report);
  DOHLE_RETURN_IF_ERROR(session.Confirm(LossTable(losses, /*with_acknowledgement=*/false),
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
  return session.Done(fmt::format("Acknowledged {} {}.", ids.size(), ids.size() == 1 ? "loss" : "losses"),
                      report);
}

}  // namespace

std::vector<CommandSpec> LossCommands() {
  return {
      {"losses",
       "",
       "Lists the records that the cluster has lost or set aside.",
       RunLosses,
       {{"--acknowledged", "", "Also lists the losses that were acknowledged."}},
       "A missing offset is unknown. With a backup, the restore point is the last one that has the "
       "records. The command needs DescribeConfigs on the cluster."},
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
