// The cached form of a User resource, and the annotation that identifies its credentials. The functions are
// pure.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "lib/base/status.h"
#include "operator/api/protections.h"
#include "operator/api/user.h"
#include "operator/k8s/json.h"
#include "operator/k8s/object.h"
#include "operator/reconcile/common/conditions.h"

namespace dohle::reconcile {

// The operator puts this annotation on a User and on its Secret. A User that is restored from a backup has
// the annotation, whereas one that is created from a new manifest does not. That distinguishes two Users of
// the same name. The value contains nothing secret.
inline constexpr char kCredentialAnnotation[] = "dohle.dev/credential";

// The content of kCredentialAnnotation. All fields are empty if an object has no mark.
struct CredentialMark {
  std::string user;        // The name of the User.
  std::string cluster_id;  // Kafka's id of the cluster that has registered the credentials.
  std::string owner;       // This field and the next one are those of the kafka::UserRecord.
  int64_t generation = 0;

  // Returns the mark of `object`, or an empty mark if it is missing, malformed or for another User than
  // `name`.
  static CredentialMark Of(const k8s::ObjectMeta& object, std::string_view name);
  std::string Text() const;
  bool operator==(const CredentialMark&) const = default;
};

struct UserResource {
  k8s::ObjectMeta meta;  // Labels, annotations and owner references are omitted.
  // A hash of the annotations. Changing any annotation makes the operator read the User's Secrets at once.
  size_t annotations_hash = 0;
  CredentialMark mark;
  // The spec, including the protections that stay in effect although the stored spec omits them
  // (api/protections.h).
  api::UserSpec spec;
  api::Protections protections;
  api::UserStatus status;
  std::string errors;    // The validation errors of the spec, or "" if it is valid.
  std::string manifest;  // The result of ManifestOf(), for the backup.
  std::string file;      // The value of kManifestFileAnnotation.

  api::UserAuthenticationType type() const { return spec.authentication.type; }
  // Returns true if the operator writes a Secret for this type of authentication.
  bool needs_secret() const {
    return type() == api::UserAuthenticationType::kTls || type() == api::UserAuthenticationType::kScram;
  }
  // Returns the name in Kafka, without the prefix "User:".
  std::string Username() const;
  k8s::ObjectName SecretName() const { return {meta.name.ns, spec.secret_name.value_or(meta.name.name)}; }
};
using UserRef = std::shared_ptr<const UserResource>;

// Parses a User. Returns kInvalidArgument if `stored` is not a Kubernetes object at all. An invalid spec is
// reported in `errors` instead, and so is one that names a principal or a Secret of the operator.
StatusOr<UserResource> ReadUserResource(const k8s::Json& stored);

// Explains why a User is not ready.
struct UserProblem {
  std::string_view reason;  // One of the reasons in common/conditions.h.
  std::string message;
  bool unknown = false;  // True if the User may well work, so that its Ready condition is Unknown.
};

}  // namespace dohle::reconcile
