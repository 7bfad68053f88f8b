#include "operator/commands/local_commands.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <set>
#include <vector>

#include "absl/strings/ascii.h"
#include "lib/http/http_client.h"
#include "lib/kafka/client/cluster_client.h"
#include "operator/api/kinds.h"
#include "operator/commands/local_delete.h"
#include "operator/commands/resource_table.h"
#include "operator/k8s/object.h"
#include "operator/local/kinds.h"
#include "operator/local/manifest_directory.h"
#include "operator/local/schema_validator.h"
#include "operator/local/yaml_document.h"
#include "operator/local_mode/local_mode.h"

namespace dohle {
namespace {

using k8s::FindString;
using k8s::Json;

constexpr size_t kMaxObjectsBytes = size_t{256} << 20;

// Finds a kind by its singular or plural name, ignoring case.
StatusOr<const local::Kind*> FindKindByName(const std::string& word) {
  const std::string lower = absl::AsciiStrToLower(word);
  for (const local::Kind& kind : local::AllKinds()) {
    const std::string singular(kind.resource.kind);
    if (lower == absl::AsciiStrToLower(singular) || lower == kind.resource.plural) return &kind;
  }
  return InvalidArgumentError(
      "unknown kind {}. Use a kind such as clusters, topics, users, pods, services or events", word);
}

env::Task<StatusOr<Json>> ReadObjects(env::Env* env, std::string data_directory) {
  const StatusOr<std::string> address = env->file_system.ReadFileToString(HttpAddressFile(data_directory));
  if (!address.ok()) {
    co_return UnavailableError(
        "no operator is running for this directory. Start one with `dohle-operator --local DIR`");
  }
  DOHLE_CO_ASSIGN_OR_RETURN(const auto endpoints, kafka::client::ParseBootstrapServers(*address));
  http::HttpGetOptions options;
  options.timeout = absl::Seconds(10);
  options.max_body_bytes = kMaxObjectsBytes;
  const StatusOr<http::HttpClientResponse> response =
      co_await http::HttpGet(env->transport, *env->executors[0], endpoints.front(), "/objects", options);
  if (!response.ok()) {
    co_return UnavailableError("the operator at {} does not respond: {}", *address,
                               Message(response.status()));
  }
  co_return k8s::ParseJson(response->body);
}

std::string ListText(const Json& objects, const std::string& kind, const std::string& name, int64_t now_ms) {
  std::vector<const Json*> selected;
  for (const Json& object : objects) {
    if (FindString(object, "kind") == kind && (name.empty() || FindString(object, "metadata.name") == name))
      selected.push_back(&object);
  }
  for (const api::Kind& custom : api::Kinds()) {
    if (custom.resource.kind == kind) return ResourceTable(custom, selected, now_ms);
  }
  std::string text = fmt::format("{:<40} {:<8} {}\n", "NAME", "READY", "DETAILS");
  for (const Json* item : selected) {
    const Json& object = *item;
    const std::string own = FindString(object, "metadata.name");
    std::string details;
    if (kind == "Pod") details = FindString(object, "status.podIP");
    if (kind == "Event") {
      details = fmt::format("{} {}: {}", FindString(object, "regarding.name"), FindString(object, "reason"),
                            FindString(object, "note"));
    }
    const std::string ready = k8s::ReadyStatus(object);
    text += fmt::format("{:<40} {:<8} {}\n", own, ready.empty() ? "-" : ready, details);
  }
  return text;
}

StatusOr<std::string> Description(const Json& objects, const std::string& kind, const std::string& name) {
  std::string text;
  std::string events;
  for (const Json& object : objects) {
    if (FindString(object, "kind") == kind && FindString(object, "metadata.name") == name)
      text = k8s::WriteJson(object, 2);
    if (FindString(object, "kind") == "Event" && FindString(object, "regarding.kind") == kind &&
        FindString(object, "regarding.name") == name) {
      events += fmt::format("  {:<8} {:<24} {}\n", FindString(object, "type"), FindString(object, "reason"),
                            FindString(object, "note"));
    }
  }
  if (text.empty()) return MakeStatus(StatusCode::kNotFound, "the {} {} does not exist", kind, name);
  return text + "\nEvents:\n" + (events.empty() ? "  none\n" : events);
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
  std::vector<local::YamlDocument> before;
  std::vector<local::YamlError> errors;
  local::ParseYaml(*text, &before, &errors);
  if (!errors.empty()) {
    return FailedPreconditionError(
        "{}:{}: {}; correct or remove that file first, because it may describe other resources", destination,
        errors[0].line, errors[0].message);
  }
  std::set<std::string> lost = Described(before);
  for (const std::string& object : Described(documents)) lost.erase(object);
  if (lost.empty()) return OkStatus();
  return FailedPreconditionError(
      "{} describes {}, which {} does not. Give your file another name, or delete those "
      "resources first with `dohle-operator delete`.",
      destination, fmt::join(lost, ", "), file);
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

StatusOr<std::string> Apply(env::FileSystem& files, const std::string& file, const std::string& directory) {
  DOHLE_ASSIGN_OR_RETURN(const std::string text, files.ReadFileToString(file));
  std::vector<local::YamlDocument> documents;
  std::vector<local::YamlError> errors;
  local::ParseYaml(text, &documents, &errors);
  if (!errors.empty()) {
    return InvalidArgumentError("{}:{}: {}", file, errors[0].line, errors[0].message);
  }
  DOHLE_RETURN_IF_ERROR(CheckSpecs(file, documents));
  const std::string name = file.substr(file.rfind('/') + 1);
  if (!local::IsManifestName(name)) {
    return InvalidArgumentError(
        "The name of {} must end in .yaml, .yml or .json and must not start with a dot.", file);
  }
  const std::string destination = env::JoinPath(directory, name);
  DOHLE_RETURN_IF_ERROR(CheckNothingIsLost(files, destination, file, documents));
  DOHLE_RETURN_IF_ERROR(files.CreateDirectories(directory));
  DOHLE_RETURN_IF_ERROR(files.WriteFileAtomically(destination, text));
  std::string report;
  for (const local::YamlDocument& document : documents) {
    for (const local::YamlError& warning : document.warnings)
      report +=
          local::ToString(local::ManifestError{file, warning.line, warning.field, warning.message}) + "\n";
  }
  return report + fmt::format("Copied {} resources to {}.\n", documents.size(), destination);
}

}  // namespace

env::Task<StatusOr<std::string>> RunLocalCommand(env::Env* env, OperatorCommand command,
                                                 std::string directory, std::string data_directory) {
  using Action = OperatorCommand::Action;
  if (command.action == Action::kApply) co_return Apply(env->file_system, command.file, directory);
  const StatusOr<const local::Kind*> kind = FindKindByName(command.kind);
  if (!kind.ok() && command.file.empty()) co_return kind.status();
  StatusOr<Json> objects = co_await ReadObjects(env, data_directory);
  if (command.action == Action::kDelete) {
    if (!objects.ok()) objects = Json();
    if (!command.file.empty()) co_return DeleteLocalManifest(*env, directory, *objects, command.file);
    co_return DeleteLocalResource(*env, directory, *objects, **kind, command.name);
  }
  if (!objects.ok()) co_return objects.status();
  const std::string kind_name((*kind)->resource.kind);
  if (command.action == Action::kGet)
    co_return ListText(*objects, kind_name, command.name, env->clock.WallTimeMs());
  co_return Description(*objects, kind_name, command.name);
}

}  // namespace dohle
