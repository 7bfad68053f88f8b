#include "operator/reconcile/controllers/user/user_secret_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/escaping.h"
#include "lib/base/check.h"
#include "lib/kafka/user_registry.h"
#include "operator/k8s/object.h"
#include "operator/reconcile/common/ownership/ownership.h"

namespace dohle::reconcile {
namespace {

// This annotation lists the labels and annotations that came from spec.secretTemplate. When the template
// changes, the operator can then remove its own keys and leave those of other tools.
constexpr char kTemplateKeysAnnotation[] = "dohle.dev/template-keys";

UserSecretState SecretProblem(std::string_view reason, std::string message) {
  return {.problem = UserProblem{reason, std::move(message)}};
}

std::string SecretVersion(const k8s::ObjectMeta& meta) { return meta.uid + "/" + meta.resource_version; }

// Returns the owner in the mark of `secret`, or "" if the Secret does not belong to a User with the name
// `user`.
std::string CredentialOwner(const k8s::ObjectMeta& secret, const std::string& user) {
  const std::string owner = CredentialMark::Of(secret, user).owner;
  return BelongsTo(secret, k8s::kUsers, {.name = {secret.name.ns, user}}, !owner.empty()) ? owner : "";
}

// Returns true if the User was restored from a backup, and its Secret may still follow. The operator must not
// create the Secret then. Backup tools do not overwrite an existing Secret, so the old credentials would be
// lost permanently.
bool AwaitsRestoredSecret(const UserResource& user, const CredentialMark& mark) {
  return mark.owner != user.meta.uid && user.status.secret.empty() &&
         !user.spec.authentication.password_secret;
}

// Returns the labels and annotations that must change in `secret`, in the form of a merge patch.
k8s::Json SecretMetadataPatch(const UserResource& user, const k8s::ObjectMeta& secret) {
  k8s::Json patch = k8s::Json::object();
  const std::string_view listed = secret.Annotation(kTemplateKeysAnnotation);
  std::string keys;
  const auto compare = [&](const char* field, const api::StringPairs& desired,
                           const k8s::StringPairs& present) {
    const auto entry = [&](const std::string& key) { return fmt::format("[{}/{}]", field, key); };
    for (const auto& [key, value] : desired) keys += entry(key);
    for (const auto& [key, value] : present) {
      if (listed.find(entry(key)) != std::string_view::npos && keys.find(entry(key)) == std::string::npos)
        patch[field][key] = nullptr;
    }
    for (const auto& pair : desired) {
      if (std::ranges::find(present, pair) == present.end()) patch[field][pair.first] = pair.second;
    }
  };
  compare("labels", user.spec.secret_labels, secret.labels);
  compare("annotations", user.spec.secret_annotations, secret.annotations);
  if (keys != listed) patch["annotations"][kTemplateKeysAnnotation] = keys;
  return patch;
}

}  // namespace

struct UserSecretStore::Stored {
  k8s::ObjectMeta meta;
  UserSecretData data;

  bool exists() const { return !meta.uid.empty(); }
};

env::Task<StatusOr<UserSecretStore::Stored>> UserSecretStore::Read(k8s::ObjectName name) {
  const StatusOr<k8s::Json> object = co_await api_.Get(k8s::kSecrets, std::move(name));
  if (absl::IsNotFound(object.status())) co_return Stored();
  if (!object.ok()) co_return object.status();
  DOHLE_CO_ASSIGN_OR_RETURN(k8s::ObjectMeta meta, k8s::ReadMeta(*object));
  co_return Stored{std::move(meta), k8s::DecodedSecretData(*object)};
}

env::Task<StatusOr<std::string>> UserSecretStore::OwnerOf(UserRef user) {
  DOHLE_CO_ASSIGN_OR_RETURN(const Stored stored, co_await Read(user->SecretName()));
  co_return CredentialOwner(stored.meta, user->meta.name.name);
}

env::Task<Status> UserSecretStore::Delete(k8s::ObjectName secret, std::string user, std::string owner) {
  const StatusOr<Stored> stored = co_await Read(secret);
  if (!stored.ok() || owner.empty() || CredentialOwner(stored->meta, user) != owner)
    co_return stored.status();
  k8s::DeleteOptions options;
  options.uid = stored->meta.uid;
  const Status deleted = co_await api_.Delete(k8s::kSecrets, std::move(secret), std::move(options));
  co_return absl::IsNotFound(deleted) ? OkStatus() : deleted;
}

env::Task<StatusOr<UserSecretState>> UserSecretStore::Sync(UserRef user, CredentialMark mark,
                                                           UserIssuer issuer) {
  StatusOr<UserSecretState> state = co_await SyncOrFail(user, std::move(mark), std::move(issuer));
  if (!absl::IsInvalidArgument(state.status()) && !absl::IsPermissionDenied(state.status())) co_return state;
  co_return SecretProblem(
      kReasonSecretUnusable,
      fmt::format("Cannot maintain the Secret {}: {}", user->SecretName().name, Message(state.status())));
}

env::Task<StatusOr<UserSecretState>> UserSecretStore::SyncOrFail(UserRef user, CredentialMark mark,
                                                                 UserIssuer issuer) {
  // A User that needs no Secret can still have one if its type of authentication was changed. Skip the
  // request if its spec has never changed, or if the status shows that the Secret was already deleted.
  if (!user->needs_secret() &&
      (user->meta.generation <= 1 ||
       (user->status.secret.empty() && user->status.observed_generation == user->meta.generation)))
    co_return UserSecretState();
  StatusOr<Stored> stored = co_await Read(user->SecretName());
  if (!stored.ok()) co_return stored.status();
  const std::string owner = CredentialOwner(stored->meta, user->meta.name.name);
  const bool owned = !owner.empty();
  // The credentials of a deleted User with the same name must not be reused.
  if (owned && (!user->needs_secret() || owner != mark.owner)) {
    DOHLE_CO_RETURN_IF_ERROR(co_await Delete(user->SecretName(), user->meta.name.name, owner));
    *stored = Stored();
  }
  if (!user->needs_secret()) co_return UserSecretState();
  if (stored->exists() && !owned) {
    co_return SecretProblem(kReasonSecretUnusable,
                            fmt::format("The Secret {} exists and does not belong to this User. Delete that "
                                        "Secret, or recreate the User with another spec.secretName.",
                                        user->SecretName().name));
  }
  if (!stored->exists() && AwaitsRestoredSecret(*user, mark)) {
    co_return SecretProblem(
        kReasonAwaitingRestore,
        fmt::format("The User comes from a backup, and its Secret {} is not back yet. Restore the Secret. To "
                    "get new credentials instead, delete the User and create it again.",
                    user->SecretName().name));
  }
  if (user->type() == api::UserAuthenticationType::kScram)
    co_return co_await SyncPassword(user, &*stored, std::move(mark));
  co_return co_await SyncCertificate(user, &*stored, std::move(mark), std::move(issuer));
}

env::Task<StatusOr<UserSecretState>> UserSecretStore::SyncPassword(UserRef user, const Stored* stored,
                                                                   CredentialMark mark) {
  std::optional<std::string> given;
  if (const std::optional<api::PasswordSecret>& reference = user->spec.authentication.password_secret) {
    k8s::ObjectName name{user->meta.name.ns, reference->name};
    DOHLE_CO_ASSIGN_OR_RETURN(Stored source, co_await Read(std::move(name)));
    // A missing Secret and a missing label get the same message, so that a User's status does not reveal
    // which Secrets exist.
    if (source.meta.Label(api::kUserPasswordLabel) != "true") {
      co_return SecretProblem(kReasonSecretUnusable,
                              fmt::format("The Secret {} does not exist or lacks the label {}=true.",
                                          reference->name, api::kUserPasswordLabel));
    }
    given = source.data[reference->key];
    if (!IsUsablePassword(*given)) {
      co_return SecretProblem(
          kReasonSecretUnusable,
          fmt::format("The key {} of the Secret {} must hold a password of 1 to 1024 bytes "
                      "without line breaks or other control characters.",
                      reference->key, reference->name));
    }
  }
  UserSecretData data = PasswordSecretData(*user, given, stored->data);
  UserSecretState state{.password = data[kUserPasswordKey]};
  DOHLE_CO_ASSIGN_OR_RETURN(state.password_version, co_await Write(user, stored, mark, std::move(data)));
  co_return state;
}

env::Task<StatusOr<UserSecretState>> UserSecretStore::SyncCertificate(UserRef user, const Stored* stored,
                                                                      CredentialMark mark,
                                                                      UserIssuer issuer) {
  if (issuer.credentials == nullptr || !issuer.credentials->clients_ca) {
    co_return SecretProblem(kReasonPending,
                            fmt::format("The Cluster {} has no clients CA. Give it a listener with tls, or "
                                        "check its conditions if it has one.",
                                        user->spec.cluster));
  }
  const std::string credential_id =
      kafka::UserRecord{.owner = mark.owner, .generation = mark.generation}.CredentialId();
  auto compute = [user, credential_id, issuer, present = stored->data, now_ms = env_.clock.WallTimeMs()] {
    return CertificateSecret(*user, credential_id, issuer, present, now_ms);
  };
  StatusOr<UserCertificateSecret> secret =
      co_await env::RunBlocking<StatusOr<UserCertificateSecret>>(env_.blocking_pool, std::move(compute));
  if (!secret.ok()) co_return secret.status();
  const StatusOr<std::string> version = co_await Write(user, stored, mark, std::move(secret->data));
  if (!version.ok()) co_return version.status();
  co_return UserSecretState{.expiry_ms = secret->expiry_ms, .renewal_ms = secret->renewal_ms};
}

env::Task<StatusOr<std::string>> UserSecretStore::Write(UserRef user, const Stored* stored,
                                                        CredentialMark mark, UserSecretData data) {
  DOHLE_CHECK(user->needs_secret());
  // The permission to create a User must never allow overwriting the Secret of another owner.
  DOHLE_CHECK(!stored->exists() || CredentialOwner(stored->meta, user->meta.name.name) == mark.owner);
  k8s::Json metadata = SecretMetadataPatch(*user, stored->meta);
  // spec.secretTemplate must not replace the mark.
  if (metadata.contains("annotations") || CredentialMark::Of(stored->meta, mark.user) != mark)
    metadata["annotations"][kCredentialAnnotation] = mark.Text();
  if (metadata.empty() && data == stored->data) co_return SecretVersion(stored->meta);
  k8s::Json object = k8s::NewObject(k8s::kSecrets, user->SecretName());
  object["metadata"].update(metadata);
  for (const auto& [key, value] : stored->data) object["data"][key] = nullptr;
  for (const auto& [key, value] : data) object["data"][key] = absl::Base64Escape(value);
  StatusOr<k8s::Json> written;
  if (stored->exists()) {
    // The patch fails if the Secret has changed since its owner was checked.
    object["metadata"]["uid"] = stored->meta.uid;
    object["metadata"]["resourceVersion"] = stored->meta.resource_version;
    written = co_await api_.MergePatch(k8s::kSecrets, user->SecretName(), std::move(object),
                                       k8s::Subresource::kNone);
  } else {
    object["type"] = "Opaque";
    object["metadata"]["labels"]["dohle.dev/user-of"] = user->spec.cluster;
    written = co_await api_.Create(k8s::kSecrets, std::move(object));
  }
  if (!written.ok()) co_return written.status();
  DOHLE_CO_ASSIGN_OR_RETURN(const k8s::ObjectMeta meta, k8s::ReadMeta(*written));
  co_return SecretVersion(meta);
}

}  // namespace dohle::reconcile
