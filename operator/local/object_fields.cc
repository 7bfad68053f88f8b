#include "operator/local/object_fields.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "operator/k8s/object.h"

namespace dohle::local {

using k8s::Json;

std::optional<std::string> MapEntry(const Json& object, std::string_view path, const std::string& key) {
  const Json* map = k8s::Find(object, path);
  if (map == nullptr || !map->contains(key) || !(*map)[key].is_string()) return std::nullopt;
  return (*map)[key].get<std::string>();
}

std::string UidOf(const Json& object) { return k8s::FindString(object, "metadata.uid"); }

bool IsDeleting(const Json& object) { return k8s::Find(object, "metadata.deletionTimestamp") != nullptr; }

int64_t GracePeriodSeconds(const Json& pod) {
  return k8s::FindInt(pod, "spec.terminationGracePeriodSeconds", 30);
}

bool HasFinalizer(const Json& object, std::string_view finalizer) {
  const Json& finalizers = k8s::FindList(object, "metadata.finalizers");
  return std::find(finalizers.begin(), finalizers.end(), Json(finalizer)) != finalizers.end();
}

Json FinalizersExcept(const Json& object, std::string_view finalizer) {
  Json others = Json::array();
  for (const Json& other : k8s::FindList(object, "metadata.finalizers")) {
    if (other != Json(finalizer)) others.push_back(other);
  }
  return others;
}

void KeepServerFields(Json& object, const Json* stored) {
  Json& metadata = object["metadata"];
  const Json* kept = stored == nullptr ? nullptr : k8s::Find(*stored, "metadata");
  for (const char* field : {"uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp",
                            "deletionGracePeriodSeconds", "selfLink", "managedFields"}) {
    metadata.erase(field);
    if (kept != nullptr && kept->contains(field)) metadata[field] = (*kept)[field];
  }
}

}  // namespace dohle::local
