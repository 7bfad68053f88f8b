#include "cli/direct/operator_marks.h"

#include "cli/configs/settings.h"
#include "lib/kafka/client/security_admin.h"

namespace dohle::cli {
namespace {

StatusOr<std::string> ManagingUser(Session& session, const std::string& name) {
  DOHLE_ASSIGN_OR_RETURN(kafka::client::ClusterClient * client, session.Connect());
  DOHLE_ASSIGN_OR_RETURN(const auto records,
                         session.Wait(kafka::client::SecurityAdmin(*client).DescribeUserRecords()));
  const auto found = records.find(name);
  if (found == records.end() || found->second.state != kafka::UserRecord::State::kActive)
    return std::string();
  return fmt::format("The User resource {} manages the user {}. Change its manifest instead.",
                     found->second.name, name);
}

StatusOr<std::string> ManagingCluster(Session& session) {
  DOHLE_ASSIGN_OR_RETURN(kafka::client::ClusterClient * client, session.Connect());
  DOHLE_ASSIGN_OR_RETURN(const kafka::client::ClusterView view, session.Wait(client->View()));
  if (view.brokers.empty()) return std::string();
  const ConfigResource broker{ConfigResource::Kind::kBroker, std::to_string(view.brokers.front().id.value())};
  DOHLE_ASSIGN_OR_RETURN(const std::vector<Setting> settings, ListSettings(session, broker, true));
  for (const Setting& setting : settings) {
    if (setting.name == "dohle.operator.listener" && !setting.value.value_or("").empty())
      return std::string("A Cluster resource manages this cluster. Change its manifest instead.");
  }
  return std::string();
}

}  // namespace

std::string ManagerKnownToBrokers(Session& session, Managed kind, std::string_view name) {
  if (kind == Managed::kTopic) return "";
  return (kind == Managed::kUser ? ManagingUser(session, std::string(name)) : ManagingCluster(session))
      .value_or("");
}

}  // namespace dohle::cli
