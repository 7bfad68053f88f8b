#include "operator/reconcile/decide/plan/quota.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "operator/api/quantity.h"
#include "operator/k8s/object.h"
#include "operator/resources/names.h"
#include "operator/resources/pod_settings.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

constexpr const char* kContainerLists[] = {"containers", "initContainers"};

// Returns the quantity for `key` in the map at `path`, in thousandths, or 0 if there is none.
double Thousandths(const Json& object, std::string_view path, const std::string& key) {
  const Json* map = k8s::Find(object, path);
  if (map == nullptr || !map->contains(key)) return 0;
  const Json& value = map->at(key);
  const std::string text = value.is_string() ? value.get<std::string>() : k8s::WriteJson(value);
  if (const auto exact = api::ParseMilliQuantity(text)) return static_cast<double>(*exact);
  return 1000 * static_cast<double>(api::ParseQuantity(text).value_or(0));
}

std::string QuotaAmountText(double thousandths, const std::string& resource) {
  if (resource.ends_with("cpu")) return fmt::format("{:.0f}m", thousandths);
  return api::FormatQuantity(static_cast<int64_t>(std::clamp(thousandths / 1000, 0.0, 9e18)));
}

// Returns what `pod` uses of a resource of a quota, as pkg/quota/v1/evaluator/core/pods.go computes it.
double QuotaUsage(const Json& pod, const std::string& resource) {
  if (resource == "pods" || resource == "count/pods") return 1000;
  const bool limit = resource.starts_with("limits.");
  const std::string key =
      limit || resource.starts_with("requests.") ? resource.substr(resource.find('.') + 1) : resource;
  const char* path = limit ? "resources.limits" : "resources.requests";
  double running = 0, peak = 0;
  for (const Json& container : k8s::FindList(pod, "spec.initContainers")) {
    const double own = Thousandths(container, path, key);
    peak = std::max(peak, running + own);
    if (k8s::FindString(container, "restartPolicy") == "Always") running += own;
  }
  for (const Json& container : k8s::FindList(pod, "spec.containers"))
    running += Thousandths(container, path, key);
  return std::max(running, peak) + Thousandths(pod, "spec.overhead", key);
}

// Returns true if `pod` matches the `scope` of a ResourceQuota. The operator's Pods have neither an active
// deadline nor an affinity to other namespaces, so they never match the scopes for those.
bool IsInQuotaScope(const Json& pod, const std::string& scope, const Json& expression) {
  if (scope == "BestEffort" || scope == "NotBestEffort") {
    double all = 0;
    for (const char* resource : {"cpu", "memory", "limits.cpu", "limits.memory"})
      all += QuotaUsage(pod, resource);
    return (all == 0) == (scope == "BestEffort");
  }
  if (scope != "PriorityClass") return scope == "NotTerminating";
  const std::string priority = k8s::FindString(pod, "spec.priorityClassName");
  const std::string operation = k8s::FindString(expression, "operator", "Exists");
  if (operation == "Exists" || operation == "DoesNotExist")
    return priority.empty() != (operation == "Exists");
  const Json& values = k8s::FindList(expression, "values");
  return (std::count(values.begin(), values.end(), Json(priority)) > 0) == (operation == "In");
}

bool QuotaCovers(const Json& quota, const Json& pod) {
  for (const Json& scope : k8s::FindList(quota, "spec.scopes")) {
    if (scope.is_string() && !IsInQuotaScope(pod, scope.get<std::string>(), Json::object())) return false;
  }
  for (const Json& expression : k8s::FindList(quota, "spec.scopeSelector.matchExpressions")) {
    if (!IsInQuotaScope(pod, k8s::FindString(expression, "scopeName"), expression)) return false;
  }
  return true;
}

// Returns the settings with which `pod` was requested, as far as they decide its resources.
std::string RequestedResourcesOf(const Json& pod) {
  const StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(pod);
  const std::string_view settings = meta.ok() ? meta->Annotation(resources::kPodSettingsAnnotation) : "";
  const Json record = k8s::ReadJson(settings);
  const Json* amounts = k8s::Find(record, "resources");
  return resources::RecordedPodTemplate(settings) + (amounts == nullptr ? "" : k8s::WriteJson(*amounts));
}

// Adds the entries of `source` at `from` that the map `part` of the container's resources lacks.
void FillResources(const Json& source, std::string_view from, const char* part, Json* container) {
  const Json* found = k8s::Find(source, from);
  if (found == nullptr || !found->is_object()) return;
  Json filled = *found;
  if (const Json* own = k8s::Find(*container, std::string("resources.") + part)) filled.merge_patch(*own);
  (*container)["resources"][part] = std::move(filled);
}

}  // namespace

Json PredictAdmittedPod(const Json& old, Json requested) {
  const bool same = RequestedResourcesOf(old) == RequestedResourcesOf(requested);
  Json& spec = requested["spec"];
  for (const char* list : kContainerLists) {
    Json containers = same ? Json::array() : k8s::FindList(spec, list);
    // A request that is missing equals the limit, before a LimitRange supplies its defaults.
    for (Json& container : containers) FillResources(container, "resources.limits", "requests", &container);
    for (const Json& before : k8s::FindList(old, std::string("spec.") + list)) {
      const auto next = std::find_if(containers.begin(), containers.end(), [&](const Json& container) {
        return k8s::FindString(container, "name") == k8s::FindString(before, "name");
      });
      if (next == containers.end()) {
        containers.push_back(before);
        continue;
      }
      FillResources(before, "resources.requests", "requests", &*next);
      FillResources(before, "resources.limits", "limits", &*next);
    }
    spec[list] = std::move(containers);
  }
  for (const char* field : {"overhead", "priorityClassName"}) {
    const Json* value = k8s::Find(old, std::string("spec.") + field);
    if (value != nullptr && !spec.contains(field)) spec[field] = *value;
  }
  return requested;
}

std::string QuotaRoom::Reserve(const Json& old, const Json& next) {
  auto reserved = reserved_;
  for (const Json& quota : quotas_) {
    const Json* limits = k8s::Find(quota, "status.hard");
    if (limits == nullptr || !limits->is_object() || !QuotaCovers(quota, next)) continue;
    const std::string name = k8s::FindString(quota, "metadata.name");
    for (const auto& entry : limits->items()) {
      const std::string& resource = entry.key();
      const double needed = QuotaUsage(next, resource);
      const double freed = QuotaCovers(quota, old) ? QuotaUsage(old, resource) : 0;
      const double hard = Thousandths(quota, "status.hard", resource);
      double& taken = reserved[{name, resource}];
      const double others = Thousandths(quota, "status.used", resource) + taken - freed;
      if (needed > 0 && others + needed > hard) {
        return fmt::format(
            "it would exceed the ResourceQuota {}, which limits {} to {}. It needs {}, and the other Pods "
            "use "
            "{}; raise the quota, or request less",
            name, resource, QuotaAmountText(hard, resource), QuotaAmountText(needed, resource),
            QuotaAmountText(others, resource));
      }
      // If the new Pod needs less than the old one, the difference is not offered to other Pods yet. The node
      // may have to return to its previous revision, and would then need those resources again.
      taken += std::max(needed - freed, 0.0);
    }
  }
  reserved_ = std::move(reserved);
  return "";
}

}  // namespace dohle::reconcile
