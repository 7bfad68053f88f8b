#include "operator/reconcile/decide/plan/rewrites.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "operator/api/quantity.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/decide/plan/drift.h"
#include "operator/resources/names.h"
#include "operator/resources/pod.h"
#include "operator/resources/pod_settings.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

constexpr int64_t kRewriteRetryMs = 60'000;
constexpr size_t kMaxNamedRewrites = 5;

// Returns an object that has only the values of `object` at the dotted `paths`.
Json OnlyPaths(const Json& object, std::initializer_list<std::string> paths) {
  Json part = Json::object();
  for (std::string path : paths) {
    const Json* value = k8s::Find(object, path);
    std::ranges::replace(path, '.', '/');
    if (value != nullptr) part[Json::json_pointer("/" + path)] = *value;
  }
  return part;
}

Json WritablePart(const Json& object) {
  return OnlyPaths(object, {"metadata.labels", "metadata.annotations", "spec", "data"});
}

std::string SettingsAnnotationOf(const Json& pod) {
  const StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(pod);
  return meta.ok() ? std::string(meta->Annotation(resources::kPodSettingsAnnotation)) : "";
}

// Describes how admission has changed the containers of a Pod, or returns nothing. It compares only the
// names, images and resources, and looks for added containers. Other fields may differ just because an
// earlier version of the operator built the Pod.
std::optional<std::string> RewrittenContainers(const Json& requested, const Json& stored) {
  Json compared;
  std::set<std::string> known = {std::string(resources::kRackContainer)};
  for (const Json& container : k8s::FindList(requested, "spec.containers"))
    compared["spec"]["containers"].push_back(OnlyPaths(container, {"name", "image", "resources"}));
  if (std::optional<std::string> difference = DescribeDifference(compared, stored)) return difference;
  for (const Json* pod : {&requested, &stored}) {
    for (const char* list : {"spec.containers", "spec.initContainers"}) {
      for (const Json& container : k8s::FindList(*pod, list)) {
        const std::string name = k8s::FindString(container, "name");
        if (known.insert(name).second && pod == &stored)
          return fmt::format("the container {} was added", name);
      }
    }
  }
  return std::nullopt;
}

std::optional<std::string> RewrittenClaim(const Claim& claim) {
  if (claim.index < 0 || claim.deleting || claim.adopted) return std::nullopt;
  if (!claim.named_class.empty() && claim.named_class != claim.storage_class)
    return fmt::format(R"(the StorageClass is "{}" instead of "{}")", claim.storage_class, claim.named_class);
  if (const int64_t size = std::max(claim.specified, claim.grown);
      claim.specified >= 0 && claim.requested > size) {
    return fmt::format("the size is {} instead of {}", api::FormatQuantity(claim.requested),
                       api::FormatQuantity(size));
  }
  if (claim.access_modes.empty() || claim.access_modes == std::vector<std::string>{"ReadWriteOnce"})
    return std::nullopt;
  return fmt::format("the access mode is {} instead of ReadWriteOnce", JoinWithAnd(claim.access_modes));
}

}  // namespace

std::optional<std::string> RewrittenPodRecords(const Json& requested, const Json& stored) {
  Json records = Json::object();
  for (const std::string part : {"labels", "annotations"}) {
    const Json* pairs = k8s::Find(requested, "metadata." + part);
    if (pairs == nullptr) continue;
    for (const auto& [key, value] : pairs->items()) {
      if (key.starts_with("dohle.dev/") || key == resources::kComponentLabel ||
          key == resources::kManagedByLabel)
        records["metadata"][part][key] = value;
    }
  }
  return DescribeDifference(records, stored);
}

std::optional<std::string> RewrittenVolume(const Json& requested, const Json& stored) {
  return DescribeDifference(OnlyPaths(requested, {"spec.storageClassName", "spec.resources"}), stored);
}

void RewriteTracker::OnApplied(const ApplyObject& apply, const Json& stored) {
  // A rewritten creation is recorded only for a Pod. Many admission policies apply only to creations, so for
  // any other object, one update is worth trying.
  if (apply.patches || (apply.creates && apply.key.resource != k8s::kPods)) return;
  std::map<std::string, Rewrite>& rewrites = apply.creates ? created_pods_ : updates_;
  const std::optional<std::string> difference = apply.creates
                                                    ? RewrittenPodRecords(*apply.body, stored)
                                                    : DescribeDifference(WritablePart(*apply.body), stored);
  rewrites.erase(ObjectText(apply.key));
  if (difference)
    rewrites[ObjectText(apply.key)] = {apply.body, std::make_shared<const Json>(stored), *difference};
}

void RewriteTracker::Hold(const LiveObjects& live, int64_t now_ms, PlannedSteps* plan) {
  std::map<std::string, Rewrite> current;
  std::erase_if(*plan, [&](const PlannedStep& step) {
    const ApplyObject* apply = step.apply();
    const auto last = apply == nullptr ? updates_.end() : updates_.find(ObjectText(apply->key));
    if (last == updates_.end() || *last->second.request != *apply->body) return false;
    Rewrite& rewrite = current[last->first] = last->second;
    if (!rewrite.held_since_ms) rewrite.held_since_ms = now_ms;
    const OwnedObject* object = FindLive(live, apply->key.resource, apply->key.name);
    return object != nullptr && !FirstDifference(WritablePart(*rewrite.stored), *object->body) &&
           now_ms - *rewrite.held_since_ms < kRewriteRetryMs;
  });
  updates_ = std::move(current);
  for (PlannedStep& step : *plan) {
    const Wish* restart = step.restart();
    if (restart == nullptr || restart->replacement == nullptr) continue;
    const auto last = created_pods_.find(ObjectText(restart->key));
    if (last == created_pods_.end() ||
        k8s::FindString(*last->second.stored, "metadata.uid") != restart->uid ||
        SettingsAnnotationOf(*last->second.request) != SettingsAnnotationOf(*restart->replacement))
      continue;
    step.obstacle =
        Obstacle::NeedsUser(fmt::format("the Pod was just requested with these settings, but {}; exempt the "
                                        "Pod from the admission policy that "
                                        "changes it, and then delete the Pod",
                                        last->second.difference));
  }
}

std::string RewriteTracker::Warning(std::span<const DesiredObject> desired, const LiveObjects& live,
                                    const Nodes& nodes) const {
  std::map<std::string, std::string> differences;
  for (const DesiredObject& object : desired) {
    if (object.resource != k8s::kPods && object.resource != k8s::kPersistentVolumeClaims) continue;
    const ObjectKey key = KeyOf(object);
    const OwnedObject* stored = FindLive(live, key.resource, key.name);
    if (stored == nullptr) continue;
    std::optional<std::string> difference;
    if (key.resource != k8s::kPods) {
      if (const Claim* claim = nodes.FindClaim(key.name.name)) difference = RewrittenClaim(*claim);
    } else if (resources::ChangesBetween(ReadPodState(*stored).settings, SettingsAnnotationOf(object.body)) ==
               "") {
      difference = RewrittenContainers(object.body, *stored->body);
    }
    if (difference) differences[ObjectText(key)] = *difference;
  }
  for (const auto& [object, rewrite] : updates_) differences[object] = rewrite.difference;
  if (differences.empty()) return "";
  std::string message = "Some objects differ from what the operator has requested.";
  size_t named = 0;
  for (const auto& [object, difference] : differences) {
    if (++named <= kMaxNamedRewrites) message += fmt::format(" In {}, {}.", object, StatusText(difference));
  }
  if (named > kMaxNamedRewrites) message += fmt::format(" In total, {} objects differ.", named);
  return message +
         " The usual cause is a mutating admission policy. The operator does not replace the objects for "
         "that. "
         "If the difference is not intended, change the policy, and then restart the nodes or replace their "
         "volumes.";
}

}  // namespace dohle::reconcile
