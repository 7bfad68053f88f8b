#include "operator/local/object_registry.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/check.h"
#include "operator/k8s/object.h"
#include "operator/local/admission_error.h"
#include "operator/local/object_fields.h"

namespace dohle::local {
namespace {

using k8s::Json;

std::string NewUid(env::Random& random) {
  const uint64_t a = random.Next();
  const uint64_t b = random.Next();
  return fmt::format("{:08x}-{:04x}-4{:03x}-{:04x}-{:012x}", a >> 32, (a >> 16) & 0xffff, a & 0xfff,
                     0x8000 | ((b >> 48) & 0x3fff), b & 0xffffffffffff);
}

// Returns true if `a` has a field other than the metadata and the status that `b` lacks, or has with another value.
bool HasOtherSpec(const Json& a, const Json& b) {
  for (const auto& [key, value] : a.items()) {
    if (key == "metadata" || key == "status") continue;
    if (const auto found = b.find(key); found == b.end() || *found != value) return true;
  }
  return false;
}

// Replaces the status of `object` with that of `source`, which may be null.
void CopyStatus(Json& object, const Json* source) {
  object.erase("status");
  if (source != nullptr && source->contains("status")) object["status"] = (*source)["status"];
}

// Overwrites the fields that a write to the main resource cannot change. `stored` is null on creation.
void KeepReadOnlyFields(const Kind& kind, Json& object, const Json* stored) {
  object["apiVersion"] = kind.resource.ApiVersion();
  object["kind"] = kind.resource.kind;
  KeepServerFields(object, stored);
  if (kind.has_status) CopyStatus(object, stored);
}

void AddFinalizer(Json& object, std::string_view finalizer) {
  if (HasFinalizer(object, finalizer)) return;
  Json finalizers = k8s::FindList(object, "metadata.finalizers");
  finalizers.push_back(finalizer);
  object["metadata"]["finalizers"] = std::move(finalizers);
}

Status CheckPreconditions(const Json& object, const k8s::DeleteOptions& options) {
  const std::string uid = UidOf(object);
  const std::string version = k8s::FindString(object, "metadata.resourceVersion");
  if (options.uid.has_value() && *options.uid != uid) {
    return MakeStatus(StatusCode::kAborted,
                      "Precondition failed: UID in precondition: {}, UID in object meta: {}", *options.uid,
                      uid);
  }
  if (options.resource_version.has_value() && *options.resource_version != version) {
    return MakeStatus(StatusCode::kAborted,
                      "Precondition failed: ResourceVersion in precondition: {}, ResourceVersion in object "
                      "meta: {}",
                      *options.resource_version, version);
  }
  return OkStatus();
}

}  // namespace

bool CanBeErased(const Json& object) {
  return IsDeleting(object) && k8s::FindList(object, "metadata.finalizers").empty() &&
         k8s::FindInt(object, "metadata.deletionGracePeriodSeconds", 0) == 0;
}

Json RequestTarget::Applied() const { return record == nullptr ? Json::object() : record->Applied(*object); }

RequestTarget ObjectRegistry::Locate(const Kind& kind, const k8s::ObjectName& name) const {
  RequestTarget target{&kind, name, store_.Find(kind, name), {}};
  if (target.record != nullptr) target.object = target.record->content->Parsed();
  return target;
}

Status ObjectRegistry::Admit(const Kind& kind, Json& object, const Json* before) const {
  const auto rules = rules_.find(&kind);
  if (rules != rules_.end()) {
    for (const AdmissionRule& rule : rules->second) {
      const Status status = rule(object, before);
      if (status.ok()) continue;
      if (status.code() != StatusCode::kInvalidArgument) return status;
      return WithMessage(status, fmt::format("{} \"{}\" is invalid: {}", kind.resource.kind,
                                             k8s::FindString(object, "metadata.name"), Message(status)));
    }
  }
  const size_t bytes = k8s::WriteJson(object).size();
  if (bytes > k8s::kMaxObjectBytes) {
    return InvalidArgumentError("{} \"{}\" has {} bytes, which exceeds the limit of {} bytes",
                                kind.resource.kind, k8s::FindString(object, "metadata.name"), bytes,
                                k8s::kMaxObjectBytes);
  }
  return OkStatus();
}

StatusOr<Json> ObjectRegistry::Create(const RequestTarget& target, Json object, Json applied, bool dry_run) {
  if (target.record != nullptr) {
    return MakeStatus(StatusCode::kAlreadyExists, "{} \"{}\" already exists", target.kind->resource.plural,
                      k8s::ToString(target.name));
  }
  KeepReadOnlyFields(*target.kind, object, nullptr);
  DOHLE_RETURN_IF_ERROR(Admit(*target.kind, object, nullptr));
  Json& metadata = object["metadata"];
  metadata["uid"] = NewUid(env_.random);
  metadata["generation"] = 1;
  metadata["creationTimestamp"] = k8s::FormatTime(env_.clock.WallTimeMs());
  if (dry_run) return object;
  DOHLE_RETURN_IF_ERROR(store_.Put(*target.kind, target.name, object, std::move(applied)));
  metadata["resourceVersion"] = std::to_string(store_.version());
  if (metadata.contains("ownerReferences")) on_garbage_({target.kind, target.name}, UidOf(object));
  return object;
}

StatusOr<Json> ObjectRegistry::Update(const RequestTarget& target, Json object, k8s::Subresource subresource,
                                      Json applied, bool dry_run) {
  DOHLE_CHECK(target.object != nullptr);
  const Json& before = *target.object;
  if (subresource == k8s::Subresource::kStatus) {
    const Json sent = std::exchange(object, before);
    CopyStatus(object, &sent);
  } else {
    KeepReadOnlyFields(*target.kind, object, &before);
  }
  DOHLE_RETURN_IF_ERROR(Admit(*target.kind, object, &before));
  if (dry_run) return object;
  if (object == before) {
    DOHLE_RETURN_IF_ERROR(store_.PutApplied(*target.kind, target.name, std::move(applied)));
    return object;
  }
  if (HasOtherSpec(object, before) || HasOtherSpec(before, object))
    object["metadata"]["generation"] = k8s::FindInt(before, "metadata.generation", 0) + 1;
  DOHLE_RETURN_IF_ERROR(store_.Put(*target.kind, target.name, object, std::move(applied)));
  object["metadata"]["resourceVersion"] = std::to_string(store_.version());
  if (!CanBeErased(object)) return object;
  const Status erased = Erase(target);
  if (erased.ok()) return object;
  // No client will write the object again, so the garbage collector must retry the removal.
  on_garbage_({target.kind, target.name}, UidOf(object));
  return erased;
}

Status ObjectRegistry::Delete(const RequestTarget& target, const k8s::DeleteOptions& options) {
  DOHLE_CHECK(target.object != nullptr);
  const Json& before = *target.object;
  DOHLE_RETURN_IF_ERROR(CheckPreconditions(before, options));
  const int64_t grace_s =
      target.kind->graceful_deletion
          ? std::max<int64_t>(options.grace_period_s.value_or(GracePeriodSeconds(before)), 0)
          : 0;
  Json after = before;
  const std::string uid = UidOf(before);
  if (target.kind->resource == k8s::kNamespaces) AddFinalizer(after, kNamespaceFinalizer);
  if (grace_s == 0 && k8s::FindList(after, "metadata.finalizers").empty()) return Erase(target);
  Json& metadata = after["metadata"];
  const bool deleting = IsDeleting(before);
  // Deleting an object again can only shorten its grace period.
  if (!deleting || grace_s < k8s::FindInt(before, "metadata.deletionGracePeriodSeconds", 0)) {
    metadata["deletionTimestamp"] = k8s::FormatTime(env_.clock.WallTimeMs() + grace_s * 1000);
    metadata["deletionGracePeriodSeconds"] = grace_s;
  }
  if (!deleting) metadata["generation"] = k8s::FindInt(before, "metadata.generation", 0) + 1;
  if (after == before) return OkStatus();
  DOHLE_RETURN_IF_ERROR(store_.Put(*target.kind, target.name, std::move(after), target.Applied()));
  on_garbage_({target.kind, target.name}, uid);
  return OkStatus();
}

Status ObjectRegistry::Erase(const RequestTarget& target) {
  const ObjectStore::Record* record = store_.Find(*target.kind, target.name);
  if (record == nullptr) return OkStatus();
  const Json object = record->Object();
  DOHLE_RETURN_IF_ERROR(store_.Erase(*target.kind, target.name));
  on_garbage_({target.kind, target.name}, UidOf(object));
  // The namespace may have been waiting for this object to disappear.
  const Kind* namespaces = FindKind(k8s::kNamespaces);
  if (const auto* ns = store_.Find(*namespaces, {"", target.name.ns}))
    on_garbage_({namespaces, {"", target.name.ns}}, UidOf(ns->Object()));
  return OkStatus();
}

}  // namespace dohle::local
