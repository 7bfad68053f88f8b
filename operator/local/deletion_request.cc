#include "operator/local/deletion_request.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "operator/k8s/object.h"
#include "operator/local/object_fields.h"

namespace dohle::local {
namespace {

using k8s::Json;

std::string DeletionDirectory(const std::string& manifest_directory) {
  return env::JoinPath(manifest_directory, ".dohle/deletions");
}

}  // namespace

std::string DeletionSettingsPatch(const Kind& kind, const Json& document) {
  // A null removes the field, as applying a document without it would.
  const auto value = [&](std::string_view path) {
    const Json* found = k8s::Find(document, path);
    return found == nullptr ? Json() : *found;
  };
  Json patch;
  if (kind.resource == k8s::kClusters) {
    patch["spec"]["storage"]["deletionPolicy"] = value("spec.storage.deletionPolicy");
  } else if (kind.resource == k8s::kTopics) {
    patch["spec"]["deletionPolicy"] = value("spec.deletionPolicy");
    patch["spec"]["deletionGracePeriodSeconds"] = value("spec.deletionGracePeriodSeconds");
  }
  return patch.is_null() ? "" : k8s::WriteJson(patch);
}

Status StoreDeletionRequests(env::Env& env, const std::string& manifest_directory,
                             const std::vector<DeletionRequest>& requests) {
  Json objects = Json::array();
  for (const DeletionRequest& request : requests) {
    Json object = k8s::NewObject(request.kind->resource, request.name);
    object["metadata"]["uid"] = request.uid;
    object["settingsPatch"] = request.settings_patch;
    objects.push_back(std::move(object));
  }
  const std::string directory = DeletionDirectory(manifest_directory);
  DOHLE_RETURN_IF_ERROR(env.file_system.CreateDirectories(directory));
  return env.file_system.WriteFileAtomically(
      env::JoinPath(directory, fmt::format("{:016x}.json", env.random.Next())), k8s::WriteJson(objects));
}

std::vector<DeletionRequest> TakeDeletionRequests(env::Env& env, const std::string& manifest_directory) {
  std::vector<DeletionRequest> requests;
  const std::string directory = DeletionDirectory(manifest_directory);
  const StatusOr<std::vector<env::DirectoryEntry>> entries = env.file_system.List(directory);
  if (!entries.ok()) return requests;
  for (const env::DirectoryEntry& entry : *entries) {
    if (!entry.name.ends_with(".json")) continue;
    const std::string path = env::JoinPath(directory, entry.name);
    const StatusOr<std::string> text = env.file_system.ReadFileToString(path);
    if (!text.ok() || !env.file_system.Remove(path).ok()) continue;
    const StatusOr<Json> objects = k8s::ParseJson(*text);
    if (!objects.ok() || !objects->is_array()) continue;
    for (const Json& object : *objects) {
      const Kind* kind = FindKind(k8s::FindString(object, "apiVersion"), k8s::FindString(object, "kind"));
      if (kind == nullptr) continue;
      requests.push_back(
          {kind, k8s::NameOf(object), UidOf(object), k8s::FindString(object, "settingsPatch")});
    }
  }
  return requests;
}

}  // namespace dohle::local
