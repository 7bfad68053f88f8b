#include "tests/product/scheduler.h"

#include <fmt/format.h>

#include <algorithm>
#include <climits>
#include <cmath>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <utility>

#include "operator/k8s/object.h"
#include "operator/local/object_fields.h"
#include "operator/resources/node_fit.h"

namespace dohle::product {
namespace {

using k8s::FindList;
using k8s::FindString;
using k8s::Json;

constexpr const char* kRequired = "requiredDuringSchedulingIgnoredDuringExecution";
constexpr const char* kPreferred = "preferredDuringSchedulingIgnoredDuringExecution";

// Returns the value that `node` has for the topology key of a term or a constraint.
std::optional<std::string> DomainOf(const Json& node, const Json& term) {
  return local::MapEntry(node, "metadata.labels", FindString(term, "topologyKey"));
}

double WeightOf(const Json& preference) { return static_cast<double>(k8s::FindInt(preference, "weight", 0)); }

class Scheduler {
 public:
  Scheduler(const Json& pod, const std::vector<Object>& nodes, const std::vector<Object>& pods)
      : pod_(pod), nodes_(nodes) {
    for (const Object& node : nodes) guests_.try_emplace(node.get());
    for (const Object& other : pods) {
      const std::string host = FindString(*other, "spec.nodeName");
      for (const Object& node : nodes) {
        if (k8s::NameOf(*node).name == host) guests_[node.get()].push_back(other.get());
      }
    }
  }

  // Returns why the Pod cannot run on `node`, or an empty string.
  std::string Obstacle(const Json& node, const std::vector<std::shared_ptr<Volume>>& volumes) const {
    if (k8s::ReadyStatus(node) != "True") return "node(s) were not ready";
    if (!resources::IsSchedulable(node)) return "node(s) were unschedulable";
    for (const char* effect : {"NoSchedule", "NoExecute"}) {
      if (!resources::ToleratesTaints(pod_, node, effect)) return "node(s) had untolerated taint";
    }
    if (!resources::IsSelectedBy(node, pod_)) return "node(s) didn't match Pod's node affinity/selector";
    resources::ResourceRequests requests;
    for (const Json* guest : guests_.at(&node)) requests.Add(*guest);
    if (!requests.LeaveRoomFor(pod_, node)) return "Insufficient memory";
    const std::string name = k8s::NameOf(node).name;
    for (const std::shared_ptr<Volume>& volume : volumes) {
      if ((!volume->zone.empty() && volume->zone != local::MapEntry(node, "metadata.labels", kZoneLabel)) ||
          (!volume->node.empty() && volume->node != name))
        return "node(s) had volume node affinity conflict";
    }
    for (const Json& constraint : FindList(pod_, "spec.topologySpreadConstraints")) {
      if (FindString(constraint, "whenUnsatisfiable") == "DoNotSchedule" && ExceedsSkew(node, constraint))
        return "node(s) didn't match pod topology spread constraints";
    }
    for (const Json& term : Terms("podAffinity", kRequired)) {
      // The first Pod of a group that attracts itself may run anywhere.
      const auto has_match = [&](const Object& other) { return Count(*other, term) > 0; };
      if (Count(node, term) == 0 && (!Selects(term, pod_) || std::ranges::any_of(nodes_, has_match)))
        return "node(s) didn't match pod affinity rules";
    }
    for (const Json& term : Terms("podAntiAffinity", kRequired)) {
      if (Count(node, term) > 0) return "node(s) didn't match pod anti-affinity rules";
    }
    return "";
  }

  // `fitting` must not be empty.
  const Json& Best(const std::vector<const Json*>& fitting) const {
    std::vector<double> affinity, skew, preference;
    for (const Json* node : fitting) {
      affinity.push_back(PodAffinityOf(*node));
      skew.push_back(SkewOf(*node, fitting));
      preference.push_back(0);
      for (const Json& term : Terms("nodeAffinity", kPreferred)) {
        if (resources::MatchesTerm(*node, term["preference"])) preference.back() += WeightOf(term);
      }
    }
    const auto [least_affinity, most_affinity] = std::ranges::minmax(affinity);
    const auto [least_skew, most_skew] = std::ranges::minmax(skew);
    const auto share = [](double part, double whole) { return whole > 0 ? part / whole : 0; };
    std::vector<std::pair<double, int64_t>> ranks;
    for (size_t i = 0; i < fitting.size(); ++i) {
      const double score = 2 * share(affinity[i] - least_affinity, most_affinity - least_affinity) +
                           2 * share(most_skew + least_skew - skew[i], most_skew) +
                           2 * share(preference[i], std::ranges::max(preference)) +
                           (resources::ToleratesTaints(pod_, *fitting[i], "PreferNoSchedule") ? 3 : 0);
      ranks.emplace_back(score, -std::ssize(guests_.at(fitting[i])));
    }
    return *fitting[static_cast<size_t>(std::ranges::max_element(ranks) - ranks.begin())];
  }

 private:
  const Json& Terms(const char* kind, const char* strength) const {
    return FindList(pod_, fmt::format("spec.affinity.{}.{}", kind, strength));
  }

  bool Selects(const Json& term, const Json& other) const {
    const Json* selector = k8s::Find(term, "labelSelector");
    return selector != nullptr && k8s::NameOf(other).ns == k8s::NameOf(pod_).ns &&
           resources::HasLabels(other, k8s::Find(*selector, "matchLabels")) &&
           resources::MatchesTerm(other, *selector);
  }

  // Counts the Pods that `term` selects in the domain of `node`. Unlike an affinity, a spread constraint ignores
  // terminating Pods, and the Nodes that the Pod does not select.
  int Count(const Json& node, const Json& term, bool spreads = false) const {
    const std::optional<std::string> domain = DomainOf(node, term);
    int count = 0;
    for (const Object& host : nodes_) {
      if (!domain || DomainOf(*host, term) != domain || (spreads && !resources::IsSelectedBy(*host, pod_)))
        continue;
      for (const Json* guest : guests_.at(host.get()))
        count += Selects(term, *guest) && !(spreads && local::IsDeleting(*guest)) ? 1 : 0;
    }
    return count;
  }

  bool ExceedsSkew(const Json& node, const Json& constraint) const {
    if (!DomainOf(node, constraint)) return true;
    int least = INT_MAX;
    for (const Object& other : nodes_) {
      if (DomainOf(*other, constraint) && resources::IsSelectedBy(*other, pod_))
        least = std::min(least, Count(*other, constraint, /*spreads=*/true));
    }
    return Count(node, constraint, /*spreads=*/true) + (Selects(constraint, pod_) ? 1 : 0) - least >
           k8s::FindInt(constraint, "maxSkew", 1);
  }

  double PodAffinityOf(const Json& node) const {
    double sum = 0;
    for (const Json& term : Terms("podAffinity", kPreferred))
      sum += WeightOf(term) * Count(node, term["podAffinityTerm"]);
    for (const Json& term : Terms("podAntiAffinity", kPreferred))
      sum -= WeightOf(term) * Count(node, term["podAffinityTerm"]);
    return sum;
  }

  double SkewOf(const Json& node, const std::vector<const Json*>& fitting) const {
    double sum = 0;
    for (const Json& constraint : FindList(pod_, "spec.topologySpreadConstraints")) {
      if (FindString(constraint, "whenUnsatisfiable") != "ScheduleAnyway") continue;
      std::set<std::optional<std::string>> domains;
      for (const Json* other : fitting) domains.insert(DomainOf(*other, constraint));
      sum += Count(node, constraint, /*spreads=*/true) * std::log(static_cast<double>(domains.size() + 2)) +
             static_cast<double>(k8s::FindInt(constraint, "maxSkew", 1) - 1);
    }
    return std::round(sum);
  }

  const Json& pod_;
  const std::vector<Object>& nodes_;
  std::map<const Json*, std::vector<const Json*>> guests_;  // The Pods of each Node.
};

}  // namespace

StatusOr<std::string> ChooseNode(const Json& pod, const std::vector<std::shared_ptr<Volume>>& volumes,
                                 const std::vector<Object>& nodes, const std::vector<Object>& pods) {
  const Scheduler scheduler(pod, nodes, pods);
  std::vector<const Json*> fitting;
  std::set<std::string> obstacles;
  for (const Object& node : nodes) {
    if (std::string obstacle = scheduler.Obstacle(*node, volumes); obstacle.empty()) {
      fitting.push_back(node.get());
    } else {
      obstacles.insert(std::move(obstacle));
    }
  }
  if (fitting.empty()) return UnavailableError("{}", fmt::format("{}", fmt::join(obstacles, ", ")));
  return k8s::NameOf(scheduler.Best(fitting)).name;
}

}  // namespace dohle::product
