#include "operator/reconcile/controllers/user/user_resource.h"

#include <functional>
#include <nlohmann/json.hpp>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "operator/api/decode.h"
#include "operator/reconcile/common/ownership/attachment.h"
#include "operator/resources/secrets.h"

namespace dohle::reconcile {
namespace {

// Returns true if the operator could need the name `secret` for the certificates of some Cluster. That
// Cluster need not exist yet. If a User took the name first, the Cluster could not start.
bool IsReservedForClusters(std::string_view secret) {
  return secret.ends_with(resources::AuthoritiesSecretName("")) ||
         secret.ends_with(resources::NodeSecretName("")) ||
         secret.ends_with(resources::CaBundleSecretName(""));
}

}  // namespace

CredentialMark CredentialMark::Of(const k8s::ObjectMeta& object, std::string_view name) {
  constexpr size_t kMaxOwnerBytes = 64;
  const std::string text(object.Annotation(kCredentialAnnotation));
  const std::vector<std::string> parts = absl::StrSplit(text, '/');
  int64_t generation = 0;
  // Anyone who can edit the object can forge the annotation. Validate the owner strictly, because it can
  // become part of a registry record and of a certificate.
  const bool valid =
      parts.size() == 4 && parts[0] == name && !parts[2].empty() && parts[2].size() <= kMaxOwnerBytes &&
      parts[2].find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos &&
      absl::SimpleAtoi(parts[3], &generation) && generation >= 0;
  return valid ? CredentialMark{parts[0], parts[1], parts[2], generation} : CredentialMark();
}

std::string CredentialMark::Text() const {
  return absl::StrCat(user, "/", cluster_id, "/", owner, "/", generation);
}

std::string UserResource::Username() const {
  using enum api::UserAuthenticationType;
  if (spec.authentication.username) return *spec.authentication.username;
  return type() == kTls || type() == kTlsExternal ? "CN=" + meta.name.name : meta.name.name;
}

StatusOr<UserResource> ReadUserResource(const k8s::Json& stored) {
  UserResource user;
  const k8s::Json object = api::WithProtections(k8s::kUsers, stored, &user.protections);
  DOHLE_ASSIGN_OR_RETURN(user.meta, k8s::ReadMeta(object));
  std::string annotations;
  for (const auto& [key, value] : user.meta.annotations) {
    if (key != kCredentialAnnotation) annotations += key + "=" + value + "\n";
  }
  user.mark = CredentialMark::Of(user.meta, user.meta.name.name);
  user.annotations_hash = std::hash<std::string>()(annotations);
  user.file = user.meta.Annotation(kManifestFileAnnotation);
  user.manifest = ManifestOf(object);
  user.meta.labels = {};
  user.meta.annotations = {};
  user.meta.owners = {};
  std::vector<api::FieldError> errors = api::DecodeFields(object, api::FieldsOf(user.spec));
  api::Validate(user.meta.name.name, user.spec, errors);
  if (resources::IsInternalPrincipal(user.Username()))
    errors.push_back({"spec.authentication.username", "is reserved for the nodes and the operator"});
  if (user.needs_secret() && IsReservedForClusters(user.SecretName().name)) {
    errors.push_back({"spec.secretName", "must be set to another name, because " + user.SecretName().name +
                                             " is reserved for the certificates of a Cluster"});
  }
  user.errors = api::ToString(errors);
  // The operator wrote the status itself, so an invalid field counts as absent.
  api::DecodeFields(object, api::FieldsOf(user.status));
  return user;
}

}  // namespace dohle::reconcile
