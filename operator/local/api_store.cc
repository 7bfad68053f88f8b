#include "operator/local/api_store.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/numbers.h"
#include "lib/base/check.h"
#include "operator/k8s/object.h"
#include "operator/local/field_ownership.h"
#include "operator/local/object_fields.h"
#include "operator/local/secret_rules.h"
#include "operator/local/selector.h"
#include "operator/local/store_watch.h"

namespace dohle::local {
namespace {

using k8s::Json;
using k8s::ObjectName;
using k8s::Resource;
using k8s::Subresource;

Status NotFound(const Resource& resource, const ObjectName& name) {
  return MakeStatus(StatusCode::kNotFound, "{} \"{}\" not found", resource.plural, k8s::ToString(name));
}

StatusOr<const Kind*> SupportedKind(const Resource& resource) {
  if (const Kind* kind = FindKind(resource)) return kind;
  return MakeStatus(StatusCode::kNotFound, "local mode does not support {} of {}", resource.plural,
                    resource.ApiVersion());
}

// Returns the fields of an applied object that the manager can own through `subresource`.
Json DesiredFields(const Json& object, const Kind& kind, Subresource subresource) {
  if (subresource == Subresource::kStatus) {
    Json desired = Json::object();
    if (const Json* status = k8s::Find(object, "status")) desired["status"] = *status;
    return desired;
  }
  Json desired = object;
  KeepServerFields(desired, nullptr);
  if (kind.has_status) desired.erase("status");
  return desired;
}

Status CheckVersion(const Json& sent, const Json& stored, const Resource& resource, const ObjectName& name) {
  for (const char* field : {"metadata.resourceVersion", "metadata.uid"}) {
    const std::string expected = k8s::FindString(sent, field);
    if (expected.empty() || expected == k8s::FindString(stored, field)) continue;
    return MakeStatus(
        StatusCode::kAborted,
        "Operation cannot be fulfilled on {} \"{}\": the object has been modified; please apply "
        "your changes to the latest version and try again",
        resource.plural, k8s::ToString(name));
  }
  return OkStatus();
}

}  // namespace

StatusOr<std::unique_ptr<ApiStore>> ApiStore::Open(env::Env& env, env::Executor& executor,
                                                   const std::string& directory) {
  DOHLE_ASSIGN_OR_RETURN(std::unique_ptr<ObjectStore> objects, ObjectStore::Open(env.file_system, directory));
  std::unique_ptr<ApiStore> store(new ApiStore(env, executor, std::move(objects)));
  store->collector_.CollectAll();
  return store;
}

ApiStore::ApiStore(env::Env& env, env::Executor& executor, std::shared_ptr<ObjectStore> store)
    : clock_(env.clock),
      store_(std::move(store)),
      registry_(env, *store_,
                [this](ObjectStore::Key key, std::string uid) {
                  collector_.CollectLater(std::move(key), std::move(uid));
                }),
      collector_(executor, *store_, registry_) {
  AddRule(k8s::kSecrets, &AdmitSecret);
}

ApiStore::~ApiStore() { store_->Close(); }

void ApiStore::AddRule(const Resource& resource, AdmissionRule rule) {
  const Kind* kind = FindKind(resource);
  DOHLE_CHECK(kind != nullptr);
  registry_.AddRule(*kind, std::move(rule));
}

StatusOr<RequestTarget> ApiStore::LocateExisting(const Resource& resource, const ObjectName& name) const {
  DOHLE_ASSIGN_OR_RETURN(const Kind* kind, SupportedKind(resource));
  RequestTarget target = registry_.Locate(*kind, name);
  if (target.record == nullptr) return NotFound(resource, name);
  return target;
}

StatusOr<RequestTarget> ApiStore::LocateNamed(const Resource& resource, const Json& object) const {
  DOHLE_ASSIGN_OR_RETURN(const k8s::ObjectMeta meta, k8s::ReadMeta(object));
  DOHLE_ASSIGN_OR_RETURN(const Kind* supported, SupportedKind(resource));
  const std::string api_version = k8s::FindString(object, "apiVersion", resource.ApiVersion());
  const std::string kind = k8s::FindString(object, "kind", resource.kind);
  if (api_version != resource.ApiVersion() || kind != resource.kind) {
    return InvalidArgumentError("a {} of {} was sent where a {} of {} is expected", kind, api_version,
                                resource.kind, resource.ApiVersion());
  }
  DOHLE_RETURN_IF_ERROR(CheckMetadata(*supported, object));
  return registry_.Locate(*supported, meta.name);
}

StatusOr<Json> ApiStore::CreateObject(const RequestTarget& target, Json object, Json applied, bool dry_run) {
  StatusOr<Json> created = registry_.Create(target, std::move(object), std::move(applied), dry_run);
  // The number of Events grows only here, so their expiry needs no timer.
  if (created.ok() && !dry_run && target.kind->resource == k8s::kEvents) collector_.DeleteExpiredEvents();
  return created;
}

env::Task<StatusOr<Json>> ApiStore::Get(Resource resource, ObjectName name) {
  DOHLE_CO_ASSIGN_OR_RETURN(const RequestTarget target, LocateExisting(resource, name));
  co_return *target.object;
}

env::Task<StatusOr<k8s::ListPage>> ApiStore::List(Resource resource, k8s::ListOptions options) {
  DOHLE_CO_ASSIGN_OR_RETURN(const Kind* kind, SupportedKind(resource));
  DOHLE_CO_ASSIGN_OR_RETURN(const ObjectSelector selector, ObjectSelector::Parse(options.selector));
  const ObjectStore::Objects& objects = store_->All(*kind);
  k8s::ListPage page;
  page.resource_version = std::to_string(store_->version());
  auto next = options.ns.empty() ? objects.begin() : objects.lower_bound(ObjectName{options.ns, ""});
  if (!options.continue_token.empty()) {
    // The token is "VERSION NAMESPACE/NAME", with the version of the first page and the last name that was
    // returned.
    const std::string& token = options.continue_token;
    const size_t space = token.find(' ');
    const size_t slash = token.find('/');
    if (space == std::string::npos || slash == std::string::npos || slash < space)
      co_return InvalidArgumentError("continue: Invalid value: the token was not issued by this server");
    page.resource_version = token.substr(0, space);
    next =
        objects.upper_bound(ObjectName{token.substr(space + 1, slash - space - 1), token.substr(slash + 1)});
  }
  ObjectName last;
  for (; next != objects.end() && (options.ns.empty() || next->first.ns == options.ns); ++next) {
    Json object = next->second.Object();
    if (!selector.Matches(object)) continue;
    if (options.limit > 0 && page.items.size() == static_cast<size_t>(options.limit)) {
      page.continue_token = fmt::format("{} {}/{}", page.resource_version, last.ns, last.name);
      break;
    }
    page.items.push_back(std::move(object));
    last = next->first;
  }
  co_return page;
}

env::Task<StatusOr<std::unique_ptr<k8s::Watch>>> ApiStore::StartWatch(Resource resource,
                                                                      k8s::WatchOptions options) {
  DOHLE_CO_ASSIGN_OR_RETURN(const Kind* kind, SupportedKind(resource));
  DOHLE_CO_ASSIGN_OR_RETURN(ObjectSelector selector, ObjectSelector::Parse(options.selector));
  uint64_t version = 0;
  if (!options.resource_version.empty() && !absl::SimpleAtoi(options.resource_version, &version)) {
    co_return InvalidArgumentError("resourceVersion: Invalid value: \"{}\"", options.resource_version);
  }
  if (version != 0) DOHLE_CO_RETURN_IF_ERROR(store_->NextChange(version).status());
  co_return std::make_unique<StoreWatch>(store_, *kind, options.ns, std::move(selector), version, clock_);
}

env::Task<StatusOr<Json>> ApiStore::Create(Resource resource, Json object) {
  DOHLE_CO_ASSIGN_OR_RETURN(const RequestTarget target, LocateNamed(resource, object));
  co_return CreateObject(target, std::move(object), {}, /*dry_run=*/false);
}

env::Task<StatusOr<Json>> ApiStore::Replace(Resource resource, Json object, Subresource subresource) {
  DOHLE_CO_ASSIGN_OR_RETURN(const RequestTarget target, LocateNamed(resource, object));
  if (target.record == nullptr) co_return NotFound(resource, target.name);
  DOHLE_CO_RETURN_IF_ERROR(CheckVersion(object, *target.object, resource, target.name));
  co_return registry_.Update(target, std::move(object), subresource, target.Applied());
}

env::Task<StatusOr<Json>> ApiStore::Apply(Resource resource, Json object, k8s::ApplyOptions options) {
  DOHLE_CO_ASSIGN_OR_RETURN(const RequestTarget target, LocateNamed(resource, object));
  if (options.field_manager.empty())
    co_return InvalidArgumentError("fieldManager: Required value: an apply request needs a field manager");
  if (options.subresource == Subresource::kScale)
    co_return InvalidArgumentError("the scale subresource can only be changed with a patch");
  const bool of_status = options.subresource == Subresource::kStatus;
  if (target.record == nullptr && of_status) co_return NotFound(resource, target.name);
  Json live = target.record == nullptr ? k8s::NewObject(resource, target.name) : *target.object;
  // If the request names a uid or a version, a deleted object must not be recreated.
  DOHLE_CO_RETURN_IF_ERROR(CheckVersion(object, live, resource, target.name));
  Json desired = DesiredFields(object, *target.kind, options.subresource);
  const std::string manager = options.field_manager + (of_status ? "/status" : "");
  Json applied = target.Applied();
  DOHLE_CO_RETURN_IF_ERROR(ApplyFields(live, applied, manager, std::move(desired), options.force));
  if (target.record == nullptr)
    co_return CreateObject(target, std::move(live), std::move(applied), options.dry_run);
  co_return registry_.Update(target, std::move(live), options.subresource, std::move(applied),
                             options.dry_run);
}

env::Task<StatusOr<Json>> ApiStore::MergePatch(Resource resource, ObjectName name, Json patch,
                                               Subresource subresource) {
  DOHLE_CO_ASSIGN_OR_RETURN(const RequestTarget target, LocateExisting(resource, name));
  DOHLE_CO_RETURN_IF_ERROR(CheckVersion(patch, *target.object, resource, name));
  Json after = *target.object;
  if (subresource == Subresource::kScale) {
    const Json* replicas = k8s::Find(patch, "spec.replicas");
    if (target.kind->scale_field.empty() || replicas == nullptr || !replicas->is_number_integer())
      co_return InvalidArgumentError("spec.replicas: Required value: cannot scale {} with this patch",
                                     resource.plural);
    after["spec"][std::string(target.kind->scale_field)] = *replicas;
    co_return registry_.Update(target, std::move(after), Subresource::kNone, target.Applied());
  }
  after.merge_patch(patch);
  // This also rejects a patch that replaces the object or its metadata with another type.
  if (k8s::NameOf(after) != name)
    co_return InvalidArgumentError("metadata: a patch must not change the object's name or namespace");
  DOHLE_CO_RETURN_IF_ERROR(CheckMetadata(*target.kind, after));
  co_return registry_.Update(target, std::move(after), subresource, target.Applied());
}

env::Task<Status> ApiStore::Delete(Resource resource, ObjectName name, k8s::DeleteOptions options) {
  DOHLE_CO_ASSIGN_OR_RETURN(const RequestTarget target, LocateExisting(resource, name));
  co_return registry_.Delete(target, options);
}

}  // namespace dohle::local
