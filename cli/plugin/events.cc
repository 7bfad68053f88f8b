#include "cli/plugin/events.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "cli/plugin/plugin_arguments.h"
#include "operator/api/kinds.h"
#include "operator/api/time_text.h"
#include "operator/k8s/requests.h"

namespace dohle::plugin {
namespace {

using k8s::FindString;
using k8s::Json;

// The same events as k8s::kEvents, in the core API group.
constexpr k8s::Resource kCoreEvents{"", "v1", "Event", "events"};

}  // namespace

std::string SubjectOfEvent(const Json& event) {
  return FindString(event, "regarding.kind") + "/" + FindString(event, "regarding.name");
}

int64_t EventTimeMs(const Json& event) {
  for (const char* field : {"series.lastObservedTime", "deprecatedLastTimestamp", "lastTimestamp",
                            "eventTime", "metadata.creationTimestamp"}) {
    if (const StatusOr<int64_t> time = k8s::ParseTime(FindString(event, field)); time.ok()) return *time;
  }
  return 0;
}

env::Task<StatusOr<std::vector<Json>>> ListEvents(k8s::Client* client, std::string ns) {
  const k8s::ListOptions options{.ns = ns};
  StatusOr<std::vector<Json>> events = co_await k8s::ListAll(client, k8s::kEvents, options);
  // The built-in roles view, edit and admin may list events only in the core API group.
  if (absl::IsPermissionDenied(events.status())) events = co_await k8s::ListAll(client, kCoreEvents, options);
  if (!events.ok()) co_return events.status();
  // The version decides between the events of one millisecond. A longer number is a larger one.
  std::multimap<std::pair<int64_t, std::string>, Json*> by_time;
  for (Json& event : *events) {
    if (const Json* subject = k8s::Find(event, "involvedObject")) {
      event["regarding"] = *subject;
      event["note"] = FindString(event, "message");
    }
    const std::string version = fmt::format("{:>20}", FindString(event, "metadata.resourceVersion"));
    by_time.emplace(std::pair(EventTimeMs(event), version), &event);
  }
  std::vector<Json> sorted;
  for (const auto& [time, event] : by_time) sorted.push_back(std::move(*event));
  co_return sorted;
}

env::Task<StatusOr<std::vector<Json>>> ListClusterEvents(k8s::Client* client, k8s::ObjectName cluster) {
  const k8s::ListOptions options{.ns = cluster.ns};
  const StatusOr<std::vector<Json>> clusters = co_await k8s::ListAll(client, k8s::kClusters, options);
  std::set<std::string> foreign;
  for (const api::Kind& kind : api::Kinds()) {
    // There may be thousands of Topics, which need no check if the Cluster is the only one.
    if (kind.resource == k8s::kClusters || !clusters.ok() || clusters->size() < 2) continue;
    DOHLE_CO_ASSIGN_OR_RETURN(const std::vector<Json> objects,
                              co_await k8s::ListAll(client, kind.resource, options));
    for (const Json& object : objects) {
      if (FindString(object, "spec.cluster") != cluster.name)
        foreign.insert(fmt::format("{}/{}", kind.resource.kind, k8s::NameOf(object).name));
    }
  }
  DOHLE_CO_ASSIGN_OR_RETURN(std::vector<Json> events, co_await ListEvents(client, cluster.ns));
  std::erase_if(events, [&](const Json& event) {
    const std::string kind = FindString(event, "regarding.kind"), name = FindString(event, "regarding.name");
    if (const auto pod = SplitPodName(name); pod && kind == k8s::kPods.kind)
      return pod->first != cluster.name;
    if (FindString(event, "regarding.apiVersion") != k8s::kClusters.ApiVersion()) return true;
    return kind == k8s::kClusters.kind ? name != cluster.name : foreign.contains(SubjectOfEvent(event));
  });
  co_return events;
}

cli::Table EventTable(const std::vector<Json>& events, int64_t now_ms) {
  cli::Table table{{"age", "type", "reason", "object", "message"}};
  for (const Json& event : events) {
    const int64_t seconds = std::max<int64_t>(now_ms - EventTimeMs(event), 0) / 1000;
    cli::Cell age(seconds);
    age.text = api::ShortDuration(seconds);
    table.rows.push_back({age, FindString(event, "type"), FindString(event, "reason"), SubjectOfEvent(event),
                          FindString(event, "note")});
  }
  return table;
}

}  // namespace dohle::plugin
