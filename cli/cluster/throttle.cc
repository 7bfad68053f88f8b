#include "cli/cluster/throttle.h"

#include <algorithm>

#include "cli/configs/admin_calls.h"
#include "cli/configs/settings.h"
#include "lib/base/byte_size_text.h"
#include "lib/base/java_text.h"
#include "lib/base/text_list.h"

namespace dohle::cli {
namespace {

constexpr const char* kThrottleRates[] = {"leader.replication.throttled.rate",
                                          "follower.replication.throttled.rate",
                                          "replica.alter.log.dirs.io.max.bytes.per.second"};
constexpr const char* kThrottledSources = "leader.replication.throttled.replicas";
constexpr const char* kThrottledCopies = "follower.replication.throttled.replicas";

// Sets or removes the rates of the online brokers. An offline broker accepts no settings.
Status SetThrottleRates(Session& session, const std::optional<std::string>& rate) {
  std::vector<SettingChange> changes;
  for (const char* name : kThrottleRates) changes.push_back({name, rate});
  DOHLE_ASSIGN_OR_RETURN(const BrokerRegistry registry, ReadBrokerRegistry(session));
  for (const auto& [id, broker] : registry.brokers) {
    if (broker.fenced) {
      session.Note(fmt::format("Broker {} is offline, so its throttle stays as it is.", id.value()));
    } else {
      DOHLE_RETURN_IF_ERROR(AlterSettings(session, {ConfigResource::Kind::kBroker, ToString(id)}, changes));
    }
  }
  return OkStatus();
}

Status RemoveThrottledReplicas(Session& session, kafka::client::ClusterClient& client) {
  kafka::client::TopicAdmin admin(client);
  DOHLE_ASSIGN_OR_RETURN(const auto topics, session.Wait(admin.ListTopics()));
  std::vector<std::string> names;
  for (const auto& topic : topics) names.push_back(topic.name);
  const auto configs = session.Wait(admin.DescribeTopicConfigs(names));
  Status first;
  for (size_t i = 0; i < names.size(); ++i) {
    if (!absl::IsNotFound(configs[i].status())) first.Update(configs[i].status());
    if (!configs[i].ok()) continue;
    std::vector<SettingChange> changes;
    for (const auto& [name, value] : *configs[i]) {
      if ((name == kThrottledSources || name == kThrottledCopies) && value != "*")
        changes.push_back({name, std::nullopt});
    }
    if (!changes.empty())
      first.Update(AlterSettings(session, {ConfigResource::Kind::kTopic, names[i]}, changes));
  }
  return first;
}

Status RunThrottle(const Invocation& invocation, Session& session) {
  if (invocation.arguments[0] == "off") {
    DOHLE_RETURN_IF_ERROR(SetThrottleRates(session, std::nullopt));
    DOHLE_RETURN_IF_ERROR(RetryAction(
        session, "remove the throttle from every topic",
        [&](kafka::client::ClusterClient& client) { return RemoveThrottledReplicas(session, client); }));
    return session.Done("Removed the throttle.", {{{"bytes_per_second", Cell()}}});
  }
  DOHLE_ASSIGN_OR_RETURN(const int64_t rate, ParseThrottleRate(invocation.arguments[0]));
  DOHLE_ASSIGN_OR_RETURN(const ReassignmentStates moves, ReadReassignments(session));
  DOHLE_ASSIGN_OR_RETURN(const PartitionStates partitions, ReadPartitionStates(session));
  DOHLE_RETURN_IF_ERROR(ApplyThrottle(session, rate, moves, partitions));
  return session.Done(
      fmt::format("Set the throttle to {}/s on each broker.", BytesText(static_cast<double>(rate))),
      {{{"bytes_per_second", rate}}});
}

}  // namespace

StatusOr<int64_t> ParseThrottleRate(std::string_view text) {
  const int shift = text.ends_with("KiB") ? 10 : text.ends_with("MiB") ? 20 : text.ends_with("GiB") ? 30 : 0;
  const int64_t number = ParseJavaLong(text.substr(0, text.size() - (shift == 0 ? 0 : 3))).value_or(0);
  if (number > 0 && number <= (INT64_MAX >> shift)) return number << shift;
  return InvalidArgumentError("'{}' is not a positive number of bytes per second, such as 500000 or 50MiB.",
                              text);
}

Status ApplyThrottle(Session& session, int64_t bytes_per_second, const ReassignmentStates& moves,
                     const PartitionStates& partitions) {
  DOHLE_RETURN_IF_ERROR(SetThrottleRates(session, std::to_string(bytes_per_second)));
  // The keys are the topic and the setting.
  std::map<std::string, std::map<std::string, std::string>> additions;
  for (const auto& [name, move] : moves) {
    if (move.adding.empty() || !partitions.contains(name)) continue;
    auto& lists = additions[move.topic];
    for (const NodeId id : partitions.at(name).replicas)
      lists[kThrottledSources] += fmt::format("{}:{},", move.partition, id.value());
    for (const NodeId id : move.adding)
      lists[kThrottledCopies] += fmt::format("{}:{},", move.partition, id.value());
  }
  for (const auto& [topic, lists] : additions) {
    const ConfigResource resource{ConfigResource::Kind::kTopic, topic};
    DOHLE_ASSIGN_OR_RETURN(const auto settings, ListSettings(session, resource, /*all=*/false));
    std::vector<SettingChange> changes;
    for (const auto& [name, list] : lists) {
      const auto found = std::ranges::find(settings, name, &Setting::name);
      const std::string current = found == settings.end() ? "" : found->value.value_or("");
      changes.push_back({name, current == "*" ? current : ListWith(current, list)});
    }
    DOHLE_RETURN_IF_ERROR(AlterSettings(session, resource, changes));
  }
  return OkStatus();
}

void RemindOfThrottle(Session& session) {
  const StatusOr<BrokerRegistry> registry = ReadBrokerRegistry(session);
  if (!registry.ok()) return;
  for (const auto& [id, broker] : registry->brokers) {
    if (broker.fenced) continue;
    const auto settings = ListSettings(session, {ConfigResource::Kind::kBroker, ToString(id)}, /*all=*/false);
    if (!settings.ok()) return;
    if (std::ranges::count(*settings, std::string(kThrottleRates[0]), &Setting::name) == 0) continue;
    return session.Note(fmt::format("A throttle is still set. Remove it with `{} cluster throttle off`.",
                                    session.options().program));
  }
}

std::vector<CommandSpec> ThrottleCommands() {
  return {{"throttle",
           "RATE",
           "Changes or removes the limit on copying replicas.",
           RunThrottle,
           {},
           "RATE is the number of bytes per second for each broker, or `off`. It applies to the "
           "reassignments in progress and to all moves between log directories. Remove the throttle "
           "afterwards, because it also slows down the moved replicas whenever they have to catch up.\n\n"
           "  dohle cluster throttle 50MiB\n  dohle cluster throttle off"}};
}

}  // namespace dohle::cli
