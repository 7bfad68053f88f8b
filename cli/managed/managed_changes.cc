#include "cli/managed/managed_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "cli/configs/admin_calls.h"
#include "cli/managed/undone_changes.h"
#include "lib/base/java_text.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/security_admin.h"

namespace dohle::cli {
namespace {

using kafka::ManagerMark;

// Returns the refusal of a change whose manager is unknown because of `cause`.
// Only the mark of a topic needs a permission on another resource than the cluster.
Status RefuseInDoubt(const Status& cause, std::string_view view) {
  const char* remedy = view.starts_with(kafka::kTopicMarkViewPrefix)
                           ? "Obtain the permission DescribeConfigs on the topic"
                           : "Obtain the permission DescribeConfigs on the cluster";
  return MakeStatus(
      cause.code(),
      "{}\nNothing was changed, because the operator might undo it. {}, or let `dohle` make the "
      "change anyway with --ignore-operator.",
      Message(cause), absl::IsPermissionDenied(cause) ? remedy : "Try again");
}

StatusOr<std::optional<ManagerMark>> ReadMark(Session& session, const std::string& view,
                                              std::string_view object) {
  std::optional<ManagerMark> mark;
  if (session.options().ignore_operator) return mark;
  DOHLE_RETURN_IF_ERROR(session.Connect().status());
  const auto attempt = [&](kafka::client::ClusterClient& client) {
    const auto entries = session.Wait(kafka::client::SecurityAdmin(client).DescribeRegistry(view, {}));
    if (entries.ok() && entries->contains(view)) mark = kafka::ParseMark(entries->at(view));
    // Apache Kafka does not know the type of the resource.
    return kafka::client::KafkaError(entries.status()) == kafka::ErrorCode::kInvalidRequest
               ? OkStatus()
               : entries.status();
  };
  const Status status =
      RetryAction(session, fmt::format("find out whether the operator manages the {}", object), attempt);
  if (!status.ok()) return RefuseInDoubt(status, view);
  return mark;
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

StatusOr<std::optional<ManagerMark>> ClusterMark(Session& session) {
  return ReadMark(session, std::string(kafka::kClusterMarkView), "cluster");
}

StatusOr<std::optional<ManagerMark>> TopicMark(Session& session, const std::string& topic) {
  return ReadMark(session, std::string(kafka::kTopicMarkViewPrefix) + topic, "topic " + topic);
}

StatusOr<std::optional<ManagerMark>> UserMark(Session& session, const std::string& user) {
  return ReadMark(session, std::string(kafka::kUserMarkViewPrefix) + user, "user " + user);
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
  DOHLE_ASSIGN_OR_RETURN(std::optional<ManagerMark> mark,
                         topic ? TopicMark(session, resource.name) : ClusterMark(session));
  if (!mark) return OkStatus();
  // The operator's throttle comes and goes faster than its mark.
  if (const auto rate = mark->fields.find(ManagerMark::kThrottles);
      rate != mark->fields.end() && resource.name.empty()) {
    const auto current = ListSettings(session, resource, /*all=*/false);
    if (!current.ok()) return RefuseInDoubt(current.status(), kafka::kClusterMarkView);
    const auto is_rate = [&](const Setting& setting) {
      return setting.name == "leader.replication.throttled.rate" && setting.value == rate->second;
    };
    if (std::ranges::none_of(*current, is_rate)) mark->fields.erase(rate);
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
    if (!marks.contains(user)) {
      DOHLE_ASSIGN_OR_RETURN(marks[user], UserMark(session, user));
    }
    if (marks[user] && UndoesAclChange(*marks[user], acl, create))
      return RefuseManagedChange(*marks[user], "change the ACLs of the user " + user);
  }
  return OkStatus();
}

Status CheckQuotaChanges(Session& session, const std::string& user, const QuotaChanges& changes) {
  DOHLE_ASSIGN_OR_RETURN(const std::optional<ManagerMark> mark, UserMark(session, user));
  for (const auto& [key, value] : changes) {
    if (mark && UndoesQuotaChange(*mark, key, value))
      return RefuseManagedChange(*mark, fmt::format("change {} of the user {}", key, user));
  }
  return OkStatus();
}

Status CheckPlacements(Session& session, std::string_view action, const Placements& placements) {
  DOHLE_ASSIGN_OR_RETURN(const std::optional<ManagerMark> cluster, ClusterMark(session));
  std::map<std::string, std::string> fields;
  if (cluster) fields = cluster->fields;
  if (fields.contains(ManagerMark::kTruncated)) return RefuseManagedChange(*cluster, action);
  for (const auto& [topic, partitions] : placements) {
    DOHLE_ASSIGN_OR_RETURN(std::optional<ManagerMark> mark, TopicMark(session, topic));
    if (mark && mark->fields.contains(ManagerMark::kTruncated)) return RefuseManagedChange(*mark, action);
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
