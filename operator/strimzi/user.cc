#include "operator/strimzi/user.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "operator/api/user.h"
#include "operator/strimzi/metadata.h"

namespace dohle::strimzi {
namespace {

// Strimzi's values of the enumerations of a user, and their spelling in a User.
constexpr std::pair<const char*, const char*> kUserEnumValues[] = {{"tls", "TLS"},
                                                                   {"tls-external", "TLSExternal"},
                                                                   {"scram-sha-512", "SCRAM"},
                                                                   {"allow", "Allow"},
                                                                   {"deny", "Deny"},
                                                                   {"topic", "Topic"},
                                                                   {"group", "Group"},
                                                                   {"cluster", "Cluster"},
                                                                   {"transactionalId", "TransactionalID"},
                                                                   {"literal", "Literal"},
                                                                   {"prefix", "Prefix"}};

// An unknown value is copied as it is, so that the validation reports it.
void ConvertUserEnum(const Field& field, Json& target, std::string_view path) {
  field.CopyTo(target, path);
  for (const auto& [from, to] : kUserEnumValues) {
    if (field.PeekString() == from) At(target, path) = to;
  }
}

void ConvertUserPassword(const Field& authentication, Json& spec) {
  const Field reference = authentication["password"]["valueFrom"]["secretKeyRef"];
  if (!reference.present()) return;
  reference["name"].CopyTo(spec, "authentication.passwordSecret.name");
  reference["key"].CopyTo(spec, "authentication.passwordSecret.key");
  reference["name"].Remark(
      Outcome::kChanged,
      fmt::format("Add the label {}=true to this Secret, so that the operator may read it.",
                  api::kUserPasswordLabel));
}

void ConvertUserAuthentication(const Field& authentication, const std::string& name, Json& spec) {
  const Field type = authentication["type"];
  if (!authentication.present()) At(spec, "authentication.type") = "OAuth";
  ConvertUserEnum(type, spec, "authentication.type");
  if (type.PeekString() == "scram-sha-512") ConvertUserPassword(authentication, spec);
  if (type.PeekString() != "tls" && type.PeekString() != "scram-sha-512") return;
  spec["secretName"] = name + "-dohle";
  type.Remark(Outcome::kChanged,
              "The credentials are in a new Secret whose name ends in -dohle, because Strimzi still owns the "
              "old one. Switch the client to it together with the address of the cluster.");
}

// Values are copied even if they are invalid. The validation then stops the import, so no denial gets lost.
Json ConvertUserAcl(const Field& acl) {
  Json out = Json::object();
  ConvertUserEnum(acl["type"], out, "type");
  for (const char* key : {"host", "operations"}) acl[key].CopyTo(out, key);
  if (const std::optional<std::string> operation = acl["operation"].TakeString()) {
    if (!out["operations"].is_array()) out["operations"] = Json::array();
    out["operations"].push_back(*operation);
  }
  const Field resource = acl["resource"];
  ConvertUserEnum(resource["type"], out, "resource.type");
  if (resource["type"].PeekString() == "cluster") {
    for (const char* key : {"name", "patternType"})
      resource[key].Report(Outcome::kNotNeeded, "An ACL for the cluster has no name.");
  } else {
    resource["name"].CopyTo(out, "resource.name");
    ConvertUserEnum(resource["patternType"], out, "resource.patternType");
  }
  return out;
}

// Strimzi accepts the prefix *, although it is no wildcard and no topic's name can begin with it.
bool IsVoidAcl(const Field& acl) {
  const Field resource = acl["resource"];
  const std::string type = resource["type"].PeekString();
  return type != "cluster" && resource["patternType"].PeekString() == "prefix" &&
         resource["name"].PeekString() == "*" &&
         (type == "topic" || !acl["type"].present() || acl["type"].PeekString() == "allow");
}

void ConvertUserQuota(const Field& quota, const std::string& key, Json& spec) {
  if (quota.Peek() != Json(0)) return quota.CopyTo(spec, "quotas." + key);
  At(spec, "quotas." + key) = 1;
  quota.Report(Outcome::kChanged,
               "A quota must be positive, so it is 1. Remove it if the user has no limit.");
}

}  // namespace

Json ConvertUser(Source& source, const std::string& cluster) {
  const Field spec = source.root()["spec"];
  Json user = ConvertMetadata(source, k8s::kUsers, source.name());
  Json& out = user["spec"] = {{"cluster", cluster}};
  ConvertUserAuthentication(spec["authentication"], source.name(), out);
  spec["authorization"]["type"].TakeIfEqual("simple");
  for (const Field& acl : spec["authorization"]["acls"].Items()) {
    if (IsVoidAcl(acl)) {
      acl.Report(Outcome::kNotConverted,
                 "The prefix * is not a wildcard, so this ACL is left out. To match all names, use the "
                 "patternType Literal.");
    } else {
      At(out, "authorization.acls").push_back(ConvertUserAcl(acl));
    }
  }
  for (const std::string key :
       {"producerByteRate", "consumerByteRate", "requestPercentage", "controllerMutationRate"})
    ConvertUserQuota(spec["quotas"][key], key, out);
  CopyLabelsAndAnnotations(spec["template"]["secret"]["metadata"], out, "secretTemplate");
  return user;
}

}  // namespace dohle::strimzi
