#include "operator/resources/node_fit.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>

#include "lib/base/parse_number.h"
#include "operator/api/quantity.h"
#include "operator/k8s/object.h"

namespace dohle::resources {
namespace {

using k8s::FindList;
using k8s::FindString;
using k8s::Json;
using Amounts = std::map<std::string, double>;

template <typename Predicate>
bool AllOf(const Json& list, Predicate predicate) {
  return std::all_of(list.begin(), list.end(), predicate);
}

template <typename Predicate>
bool AnyOf(const Json& list, Predicate predicate) {
  return std::any_of(list.begin(), list.end(), predicate);
}

std::optional<std::string> LabelOf(const Json& object, const std::string& key) {
  const Json* labels = k8s::Find(object, "metadata.labels");
  if (labels == nullptr || !labels->contains(key) || !labels->at(key).is_string()) return std::nullopt;
  return labels->at(key).get<std::string>();
}

bool Meets(const std::optional<std::string>& value, const Json& requirement) {
  const std::string operation = FindString(requirement, "operator");
  if (!value) return operation == "NotIn" || operation == "DoesNotExist";
  const Json& values = FindList(requirement, "values");
  if (operation == "In" || operation == "NotIn")
    return AnyOf(values, [&](const Json& one) { return one == Json(*value); }) == (operation == "In");
  if (operation != "Gt" && operation != "Lt") return operation == "Exists";
  if (values.size() != 1 || !values.front().is_string()) return false;
  const auto number = ParseNumber<int64_t>(*value);
  const auto bound = ParseNumber<int64_t>(values.front().get<std::string>());
  return number && bound && (operation == "Gt" ? *number > *bound : *number < *bound);
}

// `selector` is a v1 NodeSelector, or null if there is none.
bool MatchesNodeSelector(const Json& node, const Json* selector) {
  return selector == nullptr || AnyOf(FindList(*selector, "nodeSelectorTerms"), [&](const Json& term) {
           return !term.empty() && MatchesTerm(node, term);
         });
}

bool Tolerates(const Json& toleration, const Json& taint) {
  const auto covers = [&](const char* field) {
    const std::string value = FindString(toleration, field);
    return value.empty() || value == FindString(taint, field);
  };
  return covers("key") && covers("effect") &&
         (FindString(toleration, "operator") == "Exists" ||
          FindString(toleration, "value") == FindString(taint, "value"));
}

Amounts AmountsAt(const Json& object, std::string_view path) {
  Amounts amounts;
  const Json* map = k8s::Find(object, path);
  if (map == nullptr || !map->is_object()) return amounts;
  for (const auto& [name, quantity] : map->items()) {
    const std::string text = quantity.is_string() ? quantity.get<std::string>() : k8s::WriteJson(quantity);
    amounts[name] = static_cast<double>(api::ParseMilliQuantity(text).value_or(0));
  }
  return amounts;
}

Amounts RequestsOf(const Json& pod) {
  Amounts running, starting;
  for (const Json& container : FindList(pod, "spec.initContainers")) {
    const bool is_sidecar = FindString(container, "restartPolicy") == "Always";
    for (const auto& [name, amount] : AmountsAt(container, "resources.requests")) {
      starting[name] = std::max(starting[name], running[name] + amount);
      if (is_sidecar) running[name] += amount;
    }
  }
  for (const Json& container : FindList(pod, "spec.containers")) {
    for (const auto& [name, amount] : AmountsAt(container, "resources.requests")) running[name] += amount;
  }
  for (auto& [name, amount] : running) amount = std::max(amount, starting[name]);
  for (const auto& [name, amount] : AmountsAt(pod, "spec.resources.requests")) running[name] = amount;
  for (const auto& [name, amount] : AmountsAt(pod, "spec.overhead")) running[name] += amount;
  running["pods"] = 1000;
  return running;
}

}  // namespace

bool IsSchedulable(const Json& node) {
  return k8s::ReadyStatus(node) == "True" && !k8s::FindBool(node, "spec.unschedulable", false);
}

bool ToleratesTaints(const Json& pod, const Json& node, std::string_view effect) {
  return AllOf(FindList(node, "spec.taints"), [&](const Json& taint) {
    return FindString(taint, "effect") != effect ||
           AnyOf(FindList(pod, "spec.tolerations"), [&](const Json& one) { return Tolerates(one, taint); });
  });
}

bool HasLabels(const Json& object, const Json* labels) {
  if (labels == nullptr || !labels->is_object()) return true;
  for (const auto& [key, value] : labels->items()) {
    if (!value.is_string() || LabelOf(object, key) != value.get<std::string>()) return false;
  }
  return true;
}

bool MatchesTerm(const Json& object, const Json& term) {
  return AllOf(FindList(term, "matchExpressions"),
               [&](const Json& one) { return Meets(LabelOf(object, FindString(one, "key")), one); }) &&
         AllOf(FindList(term, "matchFields"),
               [&](const Json& one) { return Meets(FindString(object, FindString(one, "key")), one); });
}

bool IsSelectedBy(const Json& node, const Json& pod) {
  return HasLabels(node, k8s::Find(pod, "spec.nodeSelector")) &&
         MatchesNodeSelector(
             node,
             k8s::Find(pod, "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution"));
}

bool Accepts(const Json& node, const Json& pod) {
  return IsSchedulable(node) && IsSelectedBy(node, pod) && ToleratesTaints(pod, node, "NoSchedule") &&
         ToleratesTaints(pod, node, "NoExecute");
}

bool CanAttach(const Json& volume, const Json& node) {
  return MatchesNodeSelector(node, k8s::Find(volume, "spec.nodeAffinity.required"));
}

void ResourceRequests::Add(const Json& pod) {
  const std::string phase = FindString(pod, "status.phase");
  if (phase == "Succeeded" || phase == "Failed") return;
  for (const auto& [name, amount] : RequestsOf(pod)) amounts_[name] += amount;
}

bool ResourceRequests::LeaveRoomFor(const Json& pod, const Json& node) const {
  Amounts left = AmountsAt(node, "status.allocatable");
  for (const auto& [name, amount] : amounts_) left[name] -= amount;
  for (const auto& [name, amount] : RequestsOf(pod)) {
    if (amount > 0 && amount > left[name]) return false;
  }
  return true;
}

}  // namespace dohle::resources
