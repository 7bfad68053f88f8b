#include "operator/strimzi/user.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "operator/api/user.h"
#include "operator/strimzi/metadata.h"

namespace dohle::strimzi {
namespace {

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
  if (!authentication.present()) {
    At(spec, "authentication.type") = "oauth";
  } else if (type.TakeIfEqual("scram-sha-512")) {
    At(spec, "authentication.type") = "scram";
    ConvertUserPassword(authentication, spec);
  } else {
    type.CopyTo(spec, "authentication.type");
  }
  if (type.PeekString() != "tls" && type.PeekString() != "scram-sha-512") return;
  spec["secretName"] = name + "-dohle";
  type.Remark(Outcome::kChanged,
              "The credentials are in a new Secret whose name ends in -dohle, because Strimzi still owns the "
              "old one. Switch the client to it together with the address of the cluster.");
}

// Values are copied even if they are invalid. The validation then stops the import, so no denial gets lost.
Json ConvertUserAcl(const Field& acl) {
  Json out = Json::object();
  for (const char* key : {"type", "host", "operations"}) acl[key].CopyTo(out, key);
  if (const std::optional<std::string> operation = acl["operation"].TakeString()) {
    if (!out["operations"].is_array()) out["operations"] = Json::array();
    out["operations"].push_back(*operation);
  }
  const Field resource = acl["resource"];
  resource["type"].CopyTo(out, "resource.type");
  for (const std::string key : {"name", "patternType"}) {
    if (resource["type"].PeekString() == "cluster") {
      resource[key].Report(Outcome::kNotNeeded, "An ACL for the cluster has no name.");
    } else {
      resource[key].CopyTo(out, "resource." + key);
    }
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
                 "patternType literal.");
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
