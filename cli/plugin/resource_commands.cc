#include "cli/plugin/resource_commands.h"

#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "cli/core/session.h"
#include "cli/kubernetes/api_access.h"
#include "cli/plugin/events.h"
#include "cli/plugin/manifest_edits.h"
#include "cli/plugin/plugin.h"
#include "cli/plugin/plugin_commands.h"
#include "cli/plugin/resource_table.h"
#include "operator/api/yaml.h"
#include "operator/k8s/requests.h"
#include "operator/local/secret_rules.h"

namespace dohle::cli {
namespace {

using k8s::Json;

// Finds a kind by its singular or plural name, ignoring case.
StatusOr<const local::Kind*> FindKindByName(const std::string& word) {
  const std::string lower = word == "pvc" ? "persistentvolumeclaim" : absl::AsciiStrToLower(word);
  for (const local::Kind& kind : local::AllKinds()) {
    const std::string singular(kind.resource.kind);
    if (lower == absl::AsciiStrToLower(singular) || lower == kind.resource.plural) return &kind;
  }
  return InvalidArgumentError(
      "unknown kind {}. Use a kind such as clusters, topics, users, pods, services or events", word);
}

// Reads the arguments KIND [NAME]. An empty part of the result selects all namespaces or all names.
StatusOr<k8s::ObjectName> SelectedObjects(const Invocation& invocation, Session& session) {
  const std::string name = invocation.arguments.size() > 1 ? invocation.arguments[1] : "";
  if (const size_t slash = name.find('/'); slash != std::string::npos)
    return k8s::ObjectName{name.substr(0, slash), name.substr(slash + 1)};
  if (invocation.Has("--local")) return k8s::ObjectName{invocation.Value("--namespace"), name};
  DOHLE_ASSIGN_OR_RETURN(const std::string ns, SelectedNamespace(session.env(), invocation));
  return k8s::ObjectName{ns, name};
}

// Omits the values of Secrets. Returns kNotFound if `selected` has a name that no object has.
StatusOr<std::vector<Json>> ReadSelected(Session& session, k8s::Client* client, const k8s::Resource& resource,
                                         const k8s::ObjectName& selected) {
  k8s::ListOptions options{.ns = resource.namespaced ? selected.ns : ""};
  if (!selected.name.empty()) options.selector.fields = "metadata.name=" + selected.name;
  DOHLE_ASSIGN_OR_RETURN(std::vector<Json> objects, session.Wait(k8s::ListAll(client, resource, options)));
  if (objects.empty() && !selected.name.empty())
    return MakeStatus(StatusCode::kNotFound, "the {} {} does not exist", resource.kind, selected.name);
  for (Json& object : objects) {
    object["metadata"].erase("managedFields");
    if (resource == k8s::kSecrets) local::RedactSecret(object);
  }
  return objects;
}

Status PrintEvents(Session& session, const StatusOr<std::vector<Json>>& events) {
  DOHLE_RETURN_IF_ERROR(events.status());
  return session.Print(plugin::EventTable(*events, session.env().clock.WallTimeMs()));
}

Status ShowEvents(const Invocation& invocation, Session& session, k8s::Client* client) {
  DOHLE_ASSIGN_OR_RETURN(const std::string ns, SelectedNamespace(session.env(), invocation));
  const std::string cluster =
      invocation.arguments.empty() ? invocation.Value("--cluster") : invocation.arguments[0];
  // Events outlive their Cluster, and a Topic need not have one.
  if (cluster.empty() && invocation.Has("--local"))
    return PrintEvents(session, session.Wait(plugin::ListEvents(client, invocation.Value("--namespace"))));
  k8s::ObjectName name{ns, cluster};
  if (cluster.empty()) {
    DOHLE_ASSIGN_OR_RETURN(const ClusterApi selected, session.Api());
    name.name = selected.cluster;
  }
  DOHLE_RETURN_IF_ERROR(session.Wait(plugin::GetCluster(client, name)).status());
  return PrintEvents(session, session.Wait(plugin::ListClusterEvents(client, name)));
}

Status GetResources(const Invocation& invocation, Session& session, k8s::Client* client) {
  DOHLE_ASSIGN_OR_RETURN(const local::Kind* kind, FindKindByName(invocation.arguments[0]));
  DOHLE_ASSIGN_OR_RETURN(const k8s::ObjectName selected, SelectedObjects(invocation, session));
  if (kind->resource == k8s::kEvents && selected.name.empty())
    return PrintEvents(session, session.Wait(plugin::ListEvents(client, selected.ns)));
  DOHLE_ASSIGN_OR_RETURN(const std::vector<Json> objects,
                         ReadSelected(session, client, kind->resource, selected));
  return session.terminal().Write(
      session.options().json
          ? k8s::WriteJson(Json(objects)) + "\n"
          : PrintableLines(plugin::ResourceTable(kind->resource, objects, session.env().clock.WallTimeMs())));
}

Status DescribeResource(const Invocation& invocation, Session& session, k8s::Client* client) {
  if (session.options().json) return GetResources(invocation, session, client);
  DOHLE_ASSIGN_OR_RETURN(const local::Kind* kind, FindKindByName(invocation.arguments[0]));
  DOHLE_ASSIGN_OR_RETURN(const k8s::ObjectName selected, SelectedObjects(invocation, session));
  DOHLE_ASSIGN_OR_RETURN(const std::vector<Json> objects,
                         ReadSelected(session, client, kind->resource, selected));
  for (const Json& object : objects) {
    const k8s::ObjectName name = k8s::NameOf(object);
    DOHLE_RETURN_IF_ERROR(session.terminal().Write(PrintableLines(api::ToYaml(object)) + "\n"));
    DOHLE_ASSIGN_OR_RETURN(std::vector<Json> events, session.Wait(plugin::ListEvents(client, name.ns)));
    std::erase_if(events, [&](const Json& event) {
      return plugin::SubjectOfEvent(event) != fmt::format("{}/{}", kind->resource.kind, name.name);
    });
    DOHLE_RETURN_IF_ERROR(events.empty() ? session.terminal().Write("There are no events.\n")
                                         : PrintEvents(session, events));
  }
  return OkStatus();
}

Status CheckEditsLocalMode(const Invocation& invocation, Session& session, bool takes_file) {
  if (!invocation.Has("--local"))
    return absl::InvalidArgumentError(
        "this command edits the manifests of local mode. Pass --local DIR, or use kubectl on Kubernetes");
  if (session.options().json) return absl::InvalidArgumentError("this command has no JSON output");
  if (takes_file && invocation.Has("--namespace"))
    return absl::InvalidArgumentError(
        "--namespace does not apply to a file. Set metadata.namespace in its documents");
  return OkStatus();
}

Status ApplyManifest(const Invocation& invocation, Session& session) {
  DOHLE_RETURN_IF_ERROR(plugin::RejectFlagsForBrokers(invocation, /*accepts_cluster=*/false));
  DOHLE_RETURN_IF_ERROR(CheckEditsLocalMode(invocation, session, /*takes_file=*/true));
  DOHLE_ASSIGN_OR_RETURN(const std::string report,
                         plugin::ApplyLocalManifest(session.env().file_system, invocation.Value("--local"),
                                                    invocation.arguments[0]));
  return session.terminal().Write(PrintableLines(report));
}

// Returns the objects of the running operator, or JSON null if it does not respond. A null `kind` means all kinds.
Json StoredObjects(Session& session, k8s::Client* client, const local::Kind* kind) {
  Json stored = Json::array();
  for (const local::Kind& each : local::AllKinds()) {
    if (kind != nullptr && &each != kind) continue;
    StatusOr<std::vector<Json>> objects = ReadSelected(session, client, each.resource, {});
    if (!objects.ok()) return Json();
    for (Json& object : *objects) stored.push_back(std::move(object));
  }
  return stored;
}

constexpr char kTopicDeletionNote[] =
    "Unless a Topic's deletionPolicy is Retain, the operator deletes its records when its "
    "deletionGracePeriodSeconds have passed.";

Status DeleteFromLocalMode(const Invocation& invocation, Session& session, k8s::Client* client) {
  const std::vector<std::string>& words = invocation.arguments;
  const bool takes_file = words.size() == 1;
  // A file name has an extension, and a kind has none.
  if (takes_file && words[0].find('.') == std::string::npos) {
    return InvalidArgumentError(
        "`resource delete` needs either KIND NAME or a manifest file. To delete a topic that has no "
        "manifest, run `{} topic delete`",
        session.options().program);
  }
  const std::string directory = invocation.Value("--local");
  StatusOr<std::string> report;
  if (takes_file) {
    DOHLE_RETURN_IF_ERROR(session.env().file_system.ReadFileToString(words[0]).status());
    session.Note(kTopicDeletionNote);
    DOHLE_RETURN_IF_ERROR(
        session.Confirm({}, fmt::format("Delete all resources that {} describes?", words[0])));
    report = plugin::DeleteLocalManifest(session.env(), directory, StoredObjects(session, client, nullptr),
                                         words[0]);
  } else {
    DOHLE_ASSIGN_OR_RETURN(const local::Kind* kind, FindKindByName(words[0]));
    DOHLE_ASSIGN_OR_RETURN(k8s::ObjectName selected, SelectedObjects(invocation, session));
    if (!kind->resource.namespaced) selected.ns.clear();
    const std::string name = k8s::ToString(selected);
    DOHLE_RETURN_IF_ERROR(plugin::CheckLocalResourceExists(
        session.env().file_system, directory, StoredObjects(session, client, kind), *kind, name));
    if (kind->resource == k8s::kTopics) session.Note(kTopicDeletionNote);
    DOHLE_RETURN_IF_ERROR(
        session.Confirm({}, fmt::format("Delete the {} {}, and remove its document from {}?",
                                        kind->resource.kind, name, directory)));
    report = plugin::DeleteLocalResource(session.env(), directory, StoredObjects(session, client, kind),
                                         *kind, name);
  }
  DOHLE_RETURN_IF_ERROR(report.status());
  return session.terminal().Write(PrintableLines(*report));
}

using ResourceCommand = Status (*)(const Invocation&, Session&, k8s::Client*);

Status RunResourceCommand(ResourceCommand command, const Invocation& invocation, Session& session) {
  DOHLE_RETURN_IF_ERROR(plugin::RejectFlagsForBrokers(invocation, invocation.arguments.empty()));
  if (command == DeleteFromLocalMode)
    DOHLE_RETURN_IF_ERROR(CheckEditsLocalMode(invocation, session, invocation.arguments.size() == 1));
  return WithApiClient(session, invocation,
                       [&](k8s::Client* client) { return command(invocation, session, client); });
}

template <ResourceCommand command>
Status WithResources(const Invocation& invocation, Session& session) {
  return RunResourceCommand(command, invocation, session);
}

}  // namespace

CommandSpec EventsCommand() {
  return {"events", "[CLUSTER]", "Shows what the operator has done, with the newest event last.",
          WithResources<ShowEvents>};
}

Subject ResourceCommands() {
  return {"resource",
          "Shows, edits and generates the operator's resources. In local mode, it replaces kubectl.",
          {{"get", "KIND [NAME]", "Lists resources, such as clusters, topics, users or pods.",
            WithResources<GetResources>},
           {"describe", "KIND NAME", "Shows a resource with its status and its events.",
            WithResources<DescribeResource>},
           {"apply", "FILE", "Validates a manifest and copies it into the directory of local mode.",
            ApplyManifest},
           {"delete",
            "KIND|FILE [NAME]",
            "Deletes a resource of local mode, or all resources in a file.",
            WithResources<DeleteFromLocalMode>,
            {},
            "It also removes their documents from the directory. Deleting a Topic or a Cluster can delete "
            "its data, as its deletionPolicy states."},
           ConvertStrimziCommand()},
          /*for_operator=*/true};
}

}  // namespace dohle::cli
