// Implements AddNodeCommands() of commands.h.

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/parse_number.h"
#include "operator/k8s/object.h"
#include "operator/local/object_fields.h"
#include "operator/resources/node_fit.h"
#include "tests/product/checks.h"
#include "tests/product/cluster/commands.h"

namespace dohle::product {
namespace {

constexpr absl::Duration kEvictionRetry = absl::Seconds(5);  // This is the interval of kubectl.

bool IsHealthy(const k8s::Json& pod) { return k8s::ReadyStatus(pod) == "True" && !local::IsDeleting(pod); }

// Follows the eviction API. The operator's budgets have only `minAvailable`, which is a number.
bool MayEvict(const World& world, const k8s::Json& pod) {
  if (k8s::FindString(pod, "status.phase") != "Running") return true;
  for (const Object& budget : world.List("PodDisruptionBudget")) {
    const auto covers = [&](const k8s::Json& other) {
      return k8s::NameOf(other).ns == k8s::NameOf(*budget).ns &&
             resources::HasLabels(other, k8s::Find(*budget, "spec.selector.matchLabels"));
    };
    if (!covers(pod)) continue;
    const int64_t needed = k8s::FindInt(*budget, "spec.minAvailable", 0);
    const int64_t healthy = std::ranges::count_if(
        world.List("Pod"), [&](const Object& other) { return covers(*other) && IsHealthy(*other); });
    const bool spares_unhealthy =
        k8s::FindString(*budget, "spec.unhealthyPodEvictionPolicy") == "AlwaysAllow" ||
        (healthy >= needed && needed > 0);
    if (healthy <= needed && (IsHealthy(pod) || !spares_unhealthy)) return false;
  }
  return true;
}

Status Cordon(World& world, const std::string& node, bool cordoned) {
  world.Note(fmt::format("Node/{} is {}cordoned.", node, cordoned ? "" : "un"));
  return world.Patch("Node", node, fmt::format("{{spec: {{unschedulable: {}}}}}", cordoned));
}

std::vector<Object> PodsOn(const World& world, const std::string& node) {
  std::vector<Object> pods = world.List("Pod");
  std::erase_if(pods, [&](const Object& pod) { return k8s::FindString(*pod, "spec.nodeName") != node; });
  return pods;
}

Status Drain(World& world, const Step& step) {
  const std::string& node = step.words[0];
  DOHLE_ASSIGN_OR_RETURN(const absl::Duration limit,
                         ParseTime(step.words.size() > 1 ? step.words[1] : "10m"));
  DOHLE_RETURN_IF_ERROR(Cordon(world, node, true));
  for (const absl::Duration end = world.now() + limit; world.now() < end && world.failure().ok();) {
    for (const Object& pod : PodsOn(world, node)) {
      if (local::IsDeleting(*pod) || !MayEvict(world, *pod)) continue;
      const k8s::ObjectName name = k8s::NameOf(*pod);
      world.Note(fmt::format("Pod/{} is evicted.", name.name));
      DOHLE_RETURN_IF_ERROR(world.Delete("Pod", ToString(name)));
    }
    if (world.RunUntil([&] { return PodsOn(world, node).empty(); },
                       std::min(kEvictionRetry, end - world.now())))
      return OkStatus();
  }
  return UnavailableError("the drain of {} has not finished", node);
}

// Registers one of the deleted Nodes in `spares` in each zone that has no Node.
Status FillEmptyZones(World& world, std::vector<Object>& spares) {
  const auto zone_of = [](const Object& node) {
    return std::string(local::MapEntry(*node, "metadata.labels", "topology.kubernetes.io/zone").value_or(""));
  };
  for (Object& spare : spares) {
    if (spare == nullptr || std::ranges::count(world.List("Node"), zone_of(spare), zone_of) > 0) continue;
    const Object added = std::exchange(spare, nullptr);
    const k8s::ObjectName name = k8s::NameOf(*added);
    k8s::Json node = k8s::NewObject(k8s::kNodes, name), patch;
    node["metadata"]["labels"] = *k8s::Find(*added, "metadata.labels");
    patch["status"] = *k8s::Find(*added, "status");
    DOHLE_RETURN_IF_ERROR(world.Apply(k8s::WriteJson(node)));
    DOHLE_RETURN_IF_ERROR(world.Patch("Node", name.name, k8s::WriteJson(patch)));
  }
  return OkStatus();
}

}  // namespace

void AddNodeCommands(Script& script) {
  World& world = script.world();
  script.AddCommand("drain", 1, [&world](const Step& step) { return Drain(world, step); });
  script.AddCommand("uncordon", 1,
                    [&world](const Step& step) { return Cordon(world, step.words[0], false); });
  const auto spares = std::make_shared<std::vector<Object>>();
  script.AddCommand("fill-empty-zones", 0,
                    [&world, spares](const Step&) { return FillEmptyZones(world, *spares); });
  script.AddCommand("nodes", 1, [&world, spares](const Step& step) -> Status {
    const std::optional<size_t> kept = ParseNumber<size_t>(step.words[0]);
    if (!kept) return InvalidArgumentError("{} is not a number", step.words[0]);
    const std::vector<Object> nodes = world.List("Node");
    for (size_t i = *kept; i < nodes.size(); ++i) {
      DOHLE_RETURN_IF_ERROR(world.Delete("Node", k8s::NameOf(*nodes[i]).name));
      spares->push_back(nodes[i]);
    }
    return OkStatus();
  });
  script.AddCheck("hosts", 3, [&world](const Step& step) {
    std::set<std::string> hosts;
    for (const Object& pod : world.List("Pod")) {
      if (IsHealthy(*pod) && k8s::NameOf(*pod).name.starts_with(step.words[2]))
        hosts.insert(k8s::FindString(*pod, "spec.nodeName"));
    }
    return Compare(std::to_string(hosts.size()), step.words[0], step.words[1]);
  });
}

}  // namespace dohle::product
