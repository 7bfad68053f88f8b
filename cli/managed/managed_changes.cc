#include "cli/managed/managed_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "cli/managed/undone_changes.h"
#include "lib/base/java_text.h"
#include "lib/kafka/client/security_admin.h"

namespace dohle::cli {
namespace {

using kafka::ManagerMark;

env::Task<StatusOr<std::map<std::string, std::string>>> FetchMark(kafka::client::ClusterClient* origin,
                                                                  std::string view, absl::Duration timeout) {
  // The request has its own connection, because Apache Kafka may close it.
  const auto client = origin->NewClient({.connection = {"dohle", timeout, timeout}});
  kafka::client::SecurityAdmin admin(*client);
  std::vector<std::string> all_keys;
  co_return co_await admin.DescribeRegistry(std::move(view), std::move(all_keys));
}

std::optional<ManagerMark> ReadMark(Session& session, const std::string& view) {
  if (session.options().ignore_operator) return std::nullopt;
  const auto client = session.Connect();
  if (!client.ok()) return std::nullopt;  // The command itself reports that.
  const auto entries = session.Wait(FetchMark(*client, view, session.options().timeout));
  if (!entries.ok() || !entries->contains(view)) return std::nullopt;
  return kafka::ParseMark(entries->at(view));
}

// A principal that may not read the settings of a broker still sees the defaults that its topic inherits.
std::vector<Setting> KnownDefaults(Session& session, const ConfigResource& topic) {
  std::vector<Setting> known = ListSettings(session, topic, /*all=*/true).value_or(std::vector<Setting>());
  std::erase_if(known, [&](const Setting& setting) { return setting.source == OwnSource(topic); });
  const auto view = session.Wait(session.SharedClient()->View());
  if (!view.ok() || view->brokers.empty()) return known;
  const auto of_broker = ListSettings(
      session, {ConfigResource::Kind::kBroker, ToString(view->brokers.front().id)}, /*all=*/true);
  if (of_broker.ok()) known.insert(known.end(), of_broker->begin(), of_broker->end());
  return known;
}

}  // namespace

std::optional<ManagerMark> ClusterMark(Session& session) {
  return ReadMark(session, std::string(kafka::kClusterMarkView));
}

std::optional<ManagerMark> TopicMark(Session& session, const std::string& topic) {
  return ReadMark(session, std::string(kafka::kTopicMarkViewPrefix) + topic);
}

std::optional<ManagerMark> UserMark(Session& session, const std::string& user) {
  return ReadMark(session, std::string(kafka::kUserMarkViewPrefix) + user);
}

Status RefuseManagedChange(const ManagerMark& mark, std::string_view action) {
  return FailedPreconditionError(
      "Cannot {}, because the operator would undo that.\n{}\nIf the operator is stopped, `dohle` makes the "
      "change with --ignore-operator.",
      action, ManagerText(mark));
}

Status CheckSettingChanges(Session& session, const ConfigResource& resource,
                           const std::vector<SettingChange>& changes) {
  const bool topic = resource.kind == ConfigResource::Kind::kTopic;
  if (changes.empty() || (!topic && resource.kind != ConfigResource::Kind::kBroker)) return OkStatus();
  std::optional<ManagerMark> mark = topic ? TopicMark(session, resource.name) : ClusterMark(session);
  if (!mark) return OkStatus();
  // The operator's throttle comes and goes faster than its mark.
  if (const auto rate = mark->fields.find(ManagerMark::kThrottles); rate != mark->fields.end()) {
    const auto current = ListSettings(session, resource, /*all=*/false).value_or(std::vector<Setting>());
    const auto is_rate = [&](const Setting& setting) {
      return setting.name == "leader.replication.throttled.rate" && setting.value == rate->second;
    };
    if (std::ranges::none_of(current, is_rate)) mark->fields.erase(rate);
  }
  const std::string undone = topic ? UndoneTopicSetting(*mark, changes, KnownDefaults(session, resource))
                                   : UndoneBrokerSetting(*mark, resource.name, changes);
  if (undone.empty()) return OkStatus();
  return RefuseManagedChange(
      *mark, fmt::format("change {} of the {}", undone, topic ? "topic " + resource.name : "cluster"));
}

Status CheckAclChanges(Session& session, const std::vector<kafka::Acl>& acls, bool create) {
  constexpr std::string_view kPrefix = "User:";
  std::map<std::string, std::optional<ManagerMark>> marks;
  for (const kafka::Acl& acl : acls) {
    if (!acl.principal.starts_with(kPrefix)) continue;
    const std::string user = acl.principal.substr(kPrefix.size());
    if (!marks.contains(user)) marks[user] = UserMark(session, user);
    if (marks[user] && UndoesAclChange(*marks[user], acl, create))
      return RefuseManagedChange(*marks[user], "change the ACLs of the user " + user);
  }
  return OkStatus();
}

Status CheckQuotaChanges(Session& session, const std::string& user, const QuotaChanges& changes) {
  const std::optional<ManagerMark> mark = UserMark(session, user);
  for (const auto& [key, value] : changes) {
    if (mark && UndoesQuotaChange(*mark, key, value))
      return RefuseManagedChange(*mark, fmt::format("change {} of the user {}", key, user));
  }
  return OkStatus();
}

Status CheckPlacements(Session& session, std::string_view action, const Placements& placements) {
  const std::optional<ManagerMark> cluster = ClusterMark(session);
  std::map<std::string, std::string> fields;
  if (cluster) fields = cluster->fields;
  for (const auto& [topic, partitions] : placements) {
    std::optional<ManagerMark> mark = TopicMark(session, topic);
    const int64_t minimum = mark ? ParseJavaInt(mark->fields[ManagerMark::kReplicas]).value_or(0) : 0;
    for (const std::vector<NodeId>& replicas : partitions) {
      if (mark && std::ssize(replicas) < minimum) return RefuseManagedChange(*mark, action);
      for (const NodeId id : replicas) {
        if (fields[ManagerMark::kBroker + ToString(id)] == ManagerMark::kDrained)
          return RefuseManagedChange(*cluster, action);
      }
    }
  }
  if (fields.contains(ManagerMark::kBalances)) {
    session.Note(
        fmt::format("The Cluster {}/{} balances its brokers, so the operator moves replicas again if the "
                    "load is uneven. To prevent that, set spec.balance.mode to Disabled in its manifest.",
                    cluster->ns, cluster->name));
  }
  return OkStatus();
}

}  // namespace dohle::cli
