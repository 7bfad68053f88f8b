#include "cli/plugin/manifest_edits.h"

#include <fmt/format.h>

#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "lib/base/count_text.h"
#include "operator/api/kinds.h"
#include "operator/k8s/object.h"
#include "operator/local/deletion_request.h"
#include "operator/local/manifest_directory.h"
#include "operator/local/schema_validator.h"
#include "operator/local/yaml_document.h"

namespace dohle::plugin {
namespace {

using k8s::FindString;
using k8s::Json;
using ResourceKey = std::pair<const local::Kind*, k8s::ObjectName>;

struct ParsedManifest {
  explicit ParsedManifest(std::string content) : text(std::move(content)) {
    local::ParseYaml(text, &documents, &errors);
  }

  // Returns the first syntax error, for the file `path`. `advice` follows its message.
  Status Check(StatusCode code, std::string_view path, std::string_view advice = "") const {
    return errors.empty() ? OkStatus()
                          : MakeStatus(code, "{}:{}: {}{}", path, errors[0].line, errors[0].message, advice);
  }

  std::string text;
  std::vector<local::YamlDocument> documents;
  std::vector<local::YamlError> errors;
};
using ManifestsByPath = std::map<std::string, ParsedManifest>;

// The kind in the result is null if it is unknown.
ResourceKey KeyOfResource(const k8s::Json& object) {
  const local::Kind* kind =
      local::FindKind(k8s::FindString(object, "apiVersion"), k8s::FindString(object, "kind"));
  std::string ns = k8s::FindString(object, "metadata.namespace");
  if (ns.empty() && kind != nullptr && kind->resource.namespaced) ns = "default";
  return {kind, {std::move(ns), k8s::FindString(object, "metadata.name")}};
}

// A name without a namespace refers to the default namespace. Guessing another one could delete the wrong
// resource when the command is repeated.
ResourceKey KeyOfName(const local::Kind& kind, const std::string& name) {
  const size_t slash = name.find('/');
  if (slash != std::string::npos) return {&kind, {name.substr(0, slash), name.substr(slash + 1)}};
  return {&kind, {kind.resource.namespaced ? "default" : "", name}};
}

StatusOr<ManifestsByPath> ReadManifests(env::FileSystem& files, const std::string& directory) {
  DOHLE_ASSIGN_OR_RETURN(const auto entries, files.List(directory));
  ManifestsByPath manifests;
  for (const env::DirectoryEntry& entry : entries) {
    if (entry.is_directory || !local::IsManifestName(entry.name)) continue;
    const std::string path = env::JoinPath(directory, entry.name);
    DOHLE_ASSIGN_OR_RETURN(std::string text, files.ReadFileToString(path));
    manifests.emplace(path, ParsedManifest(std::move(text)));
  }
  return manifests;
}

// Returns `text` without those sections between separators that contain one of `lines`.
std::string WithoutSections(std::string_view text, const std::set<int>& lines) {
  std::string rest;
  std::string section;
  bool drop = false;
  for (int number = 1; !text.empty(); ++number) {
    const size_t end = text.find('\n');
    const std::string_view line = end == std::string_view::npos ? text : text.substr(0, end + 1);
    text.remove_prefix(line.size());
    if (local::IsYamlSeparator(line)) {
      if (!std::exchange(drop, false)) rest += section;
      section.clear();
    }
    section += line;
    drop = drop || lines.contains(number);
  }
  return drop ? rest : rest + section;
}

// Returns the new text of a file, which is empty if only comments would remain. Returns nothing if the file
// describes none of `targets`.
StatusOr<std::optional<std::string>> WithoutResources(const std::string& path, const ParsedManifest& manifest,
                                                      const std::set<ResourceKey>& targets) {
  std::set<int> lines;
  std::vector<const k8s::Json*> others;
  for (const local::YamlDocument& document : manifest.documents) {
    if (targets.contains(KeyOfResource(*document.value))) {
      lines.insert(document.line);
    } else {
      others.push_back(document.value.get());
    }
  }
  if (lines.empty()) return std::optional<std::string>();
  if (others.empty() && manifest.errors.empty()) return std::optional(std::string());
  ParsedManifest rest(WithoutSections(manifest.text, lines));
  bool others_unchanged =
      rest.documents.size() == others.size() && rest.errors.size() == manifest.errors.size();
  for (size_t i = 0; others_unchanged && i < others.size(); ++i)
    others_unchanged = *rest.documents[i].value == *others[i];
  if (others_unchanged) return std::optional(std::move(rest.text));
  return FailedPreconditionError(
      "{}:{}: The resource cannot be removed from this file automatically, for example because "
      "it is an item of a List. Remove it with an editor, and then repeat this command.",
      path, *lines.begin());
}

// Validates the custom resources in `documents`, and returns the errors that the operator would report.
Status CheckSpecs(const std::string& file, const std::vector<local::YamlDocument>& documents) {
  std::string wrong;
  for (const api::Kind& custom : api::Kinds()) {
    const local::SchemaValidator validator = local::SchemaValidator::For(custom.resource);
    for (const local::YamlDocument& document : documents) {
      const local::Kind* kind =
          local::FindKind(FindString(*document.value, "apiVersion"), FindString(*document.value, "kind"));
      if (kind == nullptr || kind->resource != custom.resource) continue;
      Json object = *document.value;
      for (const local::AdmissionError& error : validator.Admit(object, nullptr)) {
        wrong += fmt::format("{}{}:{}: {}: {}", wrong.empty() ? "" : "\n", file, document.LineOf(error.path),
                             error.path, error.message);
      }
    }
  }
  return wrong.empty() ? OkStatus() : InvalidArgumentError("{}", wrong);
}

// Returns the DeletionSettingsPatch() of each of `targets` that has one. Fails if a mistake may hide such a setting.
StatusOr<std::map<ResourceKey, std::string>> DeletionSettings(const ManifestsByPath& manifests,
                                                              const std::set<ResourceKey>& targets) {
  std::map<ResourceKey, std::string> patches;
  Status mistake, unreadable;
  for (const auto& [path, manifest] : manifests) {
    std::vector<local::YamlDocument> deciding;
    for (const local::YamlDocument& document : manifest.documents) {
      const ResourceKey key = KeyOfResource(*document.value);
      if (!targets.contains(key)) continue;
      std::string patch = local::DeletionSettingsPatch(*key.first, *document.value);
      // The operator applies only the first of several documents for one resource.
      if (!patch.empty() && patches.emplace(key, std::move(patch)).second) deciding.push_back(document);
    }
    if (!deciding.empty()) mistake.Update(CheckSpecs(path, deciding));
    unreadable.Update(manifest.Check(StatusCode::kFailedPrecondition, path));
  }
  for (const ResourceKey& target : targets) {
    const bool has_settings = !local::DeletionSettingsPatch(*target.first, Json::object()).empty();
    if (has_settings && !patches.contains(target)) mistake.Update(unreadable);
  }
  if (mistake.ok()) return patches;
  return FailedPreconditionError(
      "{}\nNothing was deleted, because this mistake may hide a deletionPolicy. Correct the mistake, and "
      "repeat this command.",
      Message(mistake));
}

StatusOr<std::string> DeleteResources(env::Env& env, const std::string& directory, const k8s::Json& stored,
                                      const ManifestsByPath& manifests,
                                      const std::set<ResourceKey>& targets) {
  DOHLE_ASSIGN_OR_RETURN(auto settings, DeletionSettings(manifests, targets));
  std::map<std::string, std::string> edits;
  for (const auto& [path, manifest] : manifests) {
    DOHLE_ASSIGN_OR_RETURN(std::optional<std::string> rest, WithoutResources(path, manifest, targets));
    if (rest) edits[path] = *std::move(rest);
  }
  std::string report;
  for (const auto& [path, rest] : edits) {
    DOHLE_RETURN_IF_ERROR(rest.empty() ? env.file_system.Remove(path)
                                       : env.file_system.WriteFileAtomically(path, rest));
    report += rest.empty() ? fmt::format("Removed {}, which described nothing else.\n", path)
                           : fmt::format("Updated {}.\n", path);
  }
  std::map<ResourceKey, std::string> uids;
  for (const k8s::Json& object : stored)
    uids[KeyOfResource(object)] = k8s::FindString(object, "metadata.uid");
  std::vector<local::DeletionRequest> requests;
  for (const ResourceKey& target : targets) {
    requests.push_back({target.first, target.second, uids[target], settings[target]});
    report += fmt::format("{} {} will be deleted{}.\n", target.first->resource.kind,
                          local::CommandLineName(target.second),
                          stored.is_null() ? " when the operator starts" : "");
  }
  DOHLE_RETURN_IF_ERROR(local::StoreDeletionRequests(env, directory, requests));
  return report;
}

// Returns a text such as "Topic orders" for each object in `documents`.
std::set<std::string> Described(const std::vector<local::YamlDocument>& documents) {
  std::set<std::string> objects;
  for (const local::YamlDocument& document : documents) {
    const k8s::ObjectName name = k8s::NameOf(*document.value);
    objects.insert(FindString(*document.value, "kind") + " " + local::CommandLineName(name));
  }
  return objects;
}

// Refuses to replace a file of the same name if that would leave resources without a manifest.
Status CheckNothingIsLost(env::FileSystem& files, const std::string& destination, const std::string& file,
                          const std::vector<local::YamlDocument>& documents) {
  const StatusOr<std::string> text = files.ReadFileToString(destination);
  if (absl::IsNotFound(text.status())) return OkStatus();
  DOHLE_RETURN_IF_ERROR(text.status());
  const ParsedManifest before(*text);
  DOHLE_RETURN_IF_ERROR(
      before.Check(StatusCode::kFailedPrecondition, destination,
                   "; correct or remove that file first, because it may describe other resources"));
  std::set<std::string> lost = Described(before.documents);
  for (const std::string& object : Described(documents)) lost.erase(object);
  if (lost.empty()) return OkStatus();
  return FailedPreconditionError(
      "{} describes {}, which {} does not. Give your file another name, or delete those "
      "resources first with `dohle resource delete`.",
      destination, fmt::join(lost, ", "), file);
}

}  // namespace

StatusOr<std::string> ApplyLocalManifest(env::FileSystem& files, const std::string& directory,
                                         const std::string& file) {
  DOHLE_ASSIGN_OR_RETURN(const std::string text, files.ReadFileToString(file));
  const ParsedManifest manifest(text);
  const std::vector<local::YamlDocument>& documents = manifest.documents;
  DOHLE_RETURN_IF_ERROR(manifest.Check(StatusCode::kInvalidArgument, file));
  DOHLE_RETURN_IF_ERROR(CheckSpecs(file, documents));
  const std::string name = file.substr(file.rfind('/') + 1);
  if (!local::IsManifestName(name)) {
    return InvalidArgumentError(
        "The name of {} must end in .yaml, .yml or .json and must not start with a dot.", file);
  }
  const std::string destination = env::JoinPath(directory, name);
  DOHLE_RETURN_IF_ERROR(CheckNothingIsLost(files, destination, file, documents));
  DOHLE_RETURN_IF_ERROR(files.WriteFileAtomically(destination, text));
  std::string report;
  for (const local::YamlDocument& document : documents) {
    for (const local::YamlError& warning : document.warnings)
      report +=
          local::ToString(local::ManifestError{file, warning.line, warning.field, warning.message}) + "\n";
  }
  return report + fmt::format("Copied {} to {}.\n", CountText(documents.size(), "resource"), destination);
}

Status CheckLocalResourceExists(env::FileSystem& files, const std::string& directory, const k8s::Json& stored,
                                const local::Kind& kind, const std::string& name) {
  DOHLE_ASSIGN_OR_RETURN(const ManifestsByPath manifests, ReadManifests(files, directory));
  const ResourceKey target = KeyOfName(kind, name);
  bool known = false;
  for (const k8s::Json& object : stored) known = known || KeyOfResource(object) == target;
  for (const auto& [path, manifest] : manifests) {
    for (const local::YamlDocument& document : manifest.documents)
      known = known || KeyOfResource(*document.value) == target;
  }
  if (known) return OkStatus();
  if (stored.is_null()) {
    return MakeStatus(StatusCode::kNotFound,
                      "No file in {} describes the {} {}, and no operator is running. Start the operator to "
                      "delete a resource that has no manifest.",
                      directory, kind.resource.kind, name);
  }
  return MakeStatus(StatusCode::kNotFound,
                    "The {} {} does not exist. Write NAMESPACE/NAME for a resource outside the default "
                    "namespace.",
                    kind.resource.kind, name);
}

StatusOr<std::string> DeleteLocalResource(env::Env& env, const std::string& directory,
                                          const k8s::Json& stored, const local::Kind& kind,
                                          const std::string& name) {
  DOHLE_RETURN_IF_ERROR(CheckLocalResourceExists(env.file_system, directory, stored, kind, name));
  DOHLE_ASSIGN_OR_RETURN(const ManifestsByPath manifests, ReadManifests(env.file_system, directory));
  return DeleteResources(env, directory, stored, manifests, {KeyOfName(kind, name)});
}

StatusOr<std::string> DeleteLocalManifest(env::Env& env, const std::string& directory,
                                          const k8s::Json& stored, const std::string& file) {
  DOHLE_ASSIGN_OR_RETURN(std::string text, env.file_system.ReadFileToString(file));
  const ParsedManifest manifest(std::move(text));
  DOHLE_RETURN_IF_ERROR(manifest.Check(StatusCode::kInvalidArgument, file));
  std::set<ResourceKey> targets;
  for (const local::YamlDocument& document : manifest.documents) {
    const ResourceKey key = KeyOfResource(*document.value);
    if (key.first == nullptr || key.second.name.empty()) {
      return InvalidArgumentError("{}:{}: The document needs a known apiVersion and kind, and a name.", file,
                                  document.line);
    }
    targets.insert(key);
  }
  if (targets.empty()) return MakeStatus(StatusCode::kNotFound, "{} describes no resource.", file);
  DOHLE_ASSIGN_OR_RETURN(const ManifestsByPath manifests, ReadManifests(env.file_system, directory));
  return DeleteResources(env, directory, stored, manifests, targets);
}

}  // namespace dohle::plugin
