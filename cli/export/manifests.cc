#include "cli/export/manifests.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "lib/base/crc32c.h"
#include "operator/api/decode.h"
#include "operator/api/string_formats.h"
#include "operator/api/user.h"
#include "operator/k8s/resource.h"
#include "operator/strimzi/config.h"

namespace dohle::cli {
namespace {

using k8s::Json;
using strimzi::Outcome;
using Findings = std::vector<strimzi::Finding>;

constexpr std::string_view kUserPrincipalPrefix = "User:";

// Returns `name` if Kubernetes accepts it. Otherwise, a checksum keeps similar names apart.
std::string ResourceNameFor(const std::string& name) {
  constexpr size_t kMaxNameBytes = 253, kMaxStemBytes = 50;
  if (name.size() <= kMaxNameBytes && api::kSecretReferenceFormat.matches(name)) return name;
  std::string stem;
  for (const char c : name.substr(0, kMaxStemBytes) + "-") {
    if (absl::ascii_isalnum(static_cast<unsigned char>(c))) {
      stem += absl::ascii_tolower(static_cast<unsigned char>(c));
    } else if (!stem.empty() && stem.back() != '-') {
      stem += '-';
    }
  }
  return fmt::format("{}{:08x}", stem, Crc32c(name));
}

Json ExportedManifest(const k8s::Resource& resource, const std::string& name, const std::string& cluster) {
  Json manifest = {{"apiVersion", resource.ApiVersion()}, {"kind", resource.kind}};
  manifest["metadata"]["name"] = ResourceNameFor(name);
  manifest["spec"]["cluster"] = cluster;
  return manifest;
}

Json ExportTopic(const ExportedTopic& topic, const std::string& cluster, Findings& findings) {
  const std::string object = "Topic " + topic.name;
  Json manifest = ExportedManifest(k8s::kTopics, topic.name, cluster), config = Json::object();
  Json& spec = manifest["spec"];
  if (ResourceNameFor(topic.name) != topic.name) spec["topicName"] = topic.name;
  spec["partitions"] = topic.partitions;
  spec["replicas"] = topic.replicas;
  for (const auto& [key, value] : topic.own) {
    if (key == "dohle.key.order.partitioner")
      findings.push_back({Outcome::kNotConverted, object, key, "Set spec.preserveKeyOrder instead."});
    if (!key.starts_with("dohle.") && (key != "remote.storage.enable" || value == "true"))
      config[key] = value;
  }
  // The new brokers may have other defaults, so the retention is always explicit.
  for (const auto& [key, value] : topic.copied) {
    const kafka::ConfigKey* row = kafka::FindKey(kafka::ConfigResource::kTopic, key);
    if (key == "cleanup.policy" || key.starts_with("retention.") || kafka::DefaultOf(*row) != value)
      config[key] = value;
  }
  strimzi::Source source(config, "");
  strimzi::ConvertTopicConfig(source.root(), spec);
  for (const strimzi::Finding& finding : source.Finish())
    findings.push_back({finding.outcome, object, finding.path, finding.advice});
  return manifest;
}

// Groups the operations for each resource. An ACL that no User can have becomes a finding.
Json ExportAcls(const std::vector<kafka::Acl>& acls, const std::string& principal, Findings& findings) {
  // These are in the order of the protocol's codes, which start with kTopic and kAll.
  constexpr std::string_view kTypes[] = {"Topic", "Group", "Cluster", "TransactionalID"};
  const auto operations = api::UserAclOperationNames();
  std::map<Json, std::set<std::string>> grouped;
  for (const kafka::Acl& acl : acls) {
    if (acl.principal != principal && acl.principal != kafka::kAclWildcardPrincipal) continue;
    const auto type =
        static_cast<size_t>(acl.resource_type) - static_cast<size_t>(kafka::AclResourceType::kTopic);
    const auto operation =
        static_cast<size_t>(acl.operation) - static_cast<size_t>(kafka::AclOperation::kAll);
    if (type >= std::size(kTypes) || operation >= operations.size()) {
      findings.push_back({Outcome::kNotConverted, acl.principal,
                          fmt::format("{} {} on {} {}", AclName(acl.permission), AclName(acl.operation),
                                      AclName(acl.resource_type), acl.resource_name),
                          "A User cannot have this ACL. Check whether a client needs it."});
      continue;
    }
    Json entry;
    entry["resource"]["type"] = kTypes[type];
    if (acl.resource_type != kafka::AclResourceType::kCluster) entry["resource"]["name"] = acl.resource_name;
    if (acl.pattern_type != kafka::AclPatternType::kLiteral) entry["resource"]["patternType"] = "Prefix";
    if (acl.permission != kafka::AclPermission::kAllow) entry["type"] = "Deny";
    if (acl.host != kafka::kAclWildcard) entry["host"] = acl.host;
    grouped[entry].emplace(operations[operation]);
  }
  Json list = Json::array();
  for (const auto& [entry, names] : grouped) {
    list.push_back(entry);
    list.back()["operations"] = names;
  }
  return list;
}

void ExportQuotas(const kafka::client::UserQuotas& quotas, Json& spec) {
  constexpr double kMaxRate = 1e14, kMaxPercentage = 1e9;
  const auto whole = [](double value, double max) {
    return std::llround(std::fmin(std::fmax(value, 1), max));
  };
  for (const auto& [key, value] : quotas) {
    if (key == "producer_byte_rate")
      spec["quotas"]["producerByteRate"] = std::to_string(whole(value, kMaxRate));
    if (key == "consumer_byte_rate")
      spec["quotas"]["consumerByteRate"] = std::to_string(whole(value, kMaxRate));
    if (key == "request_percentage") spec["quotas"]["requestPercentage"] = whole(value, kMaxPercentage);
    if (key == "controller_mutation_rate") spec["quotas"]["controllerMutationRate"] = value;
  }
}

// Kafka does not store how a user logs in, so the type follows from the credentials and the form of the name.
Json ExportUser(const ClusterContents& contents, const std::string& name, const std::string& cluster,
                Findings& findings) {
  const std::string principal = std::string(kUserPrincipalPrefix) + name;
  Json manifest = ExportedManifest(k8s::kUsers, name, cluster);
  Json& spec = manifest["spec"];
  const auto login = [&](const char* type, Outcome outcome, const char* advice) {
    spec["authentication"]["type"] = type;
    if (type != std::string_view("SCRAM")) spec["authentication"]["username"] = name;
    findings.push_back({outcome, principal, "", advice});
  };
  if (contents.scram_users.contains(name) && ResourceNameFor(name) == name) {
    login("SCRAM", Outcome::kChanged,
          "Passwords cannot be read, so the operator generates a new one for SCRAM-SHA-512. To keep the old "
          "one, set spec.authentication.passwordSecret.");
  } else if (contents.scram_users.contains(name)) {
    login("OAuth", Outcome::kNotConverted,
          "A User with SCRAM needs a name that Kubernetes accepts, so this one has the type OAuth and no "
          "password. Rename it, and give it the type SCRAM.");
  } else if (name.find('=') != name.npos) {
    login("TLSExternal", Outcome::kChanged,
          "The type is TLSExternal, so a listener must trust the authority of the client's certificate.");
  } else {
    login("OAuth", Outcome::kChanged,
          "The login method is unknown, so the type is OAuth. Change it if the client needs a password.");
  }
  if (Json acls = ExportAcls(contents.acls, principal, findings); !acls.empty())
    spec["authorization"]["acls"] = std::move(acls);
  if (const auto quotas = contents.quotas.find({{"user", name}}); quotas != contents.quotas.end())
    ExportQuotas(quotas->second, spec);
  return manifest;
}

// Returns the names of all users that have credentials, ACLs or quotas, and reports the other owners.
std::set<std::string> ExportedUserNames(const ClusterContents& contents, Findings& findings) {
  std::set<std::string> names = contents.scram_users, others;
  for (const kafka::Acl& acl : contents.acls) {
    if (acl.principal.starts_with(kUserPrincipalPrefix) && acl.principal != kafka::kAclWildcardPrincipal) {
      names.insert(acl.principal.substr(kUserPrincipalPrefix.size()));
    } else if (others.insert(acl.principal).second) {
      findings.push_back(
          {Outcome::kNotConverted, acl.principal, "",
           acl.principal == kafka::kAclWildcardPrincipal
               ? "Each exported User repeats these ACLs, but other users do not get them."
               : "Only principals of the type User can be exported. Repeat the ACLs for each member."});
    }
  }
  for (const auto& [owner, quotas] : contents.quotas) {
    if (owner.size() == 1 && owner.contains("user") && owner.at("user")) {
      names.insert(*owner.at("user"));
      continue;
    }
    std::string object = "The quotas of";
    for (const auto& [type, name] : owner) object += fmt::format(" {}={}", type, name.value_or("<default>"));
    findings.push_back({Outcome::kNotConverted, object, "",
                        "A User has only the quotas of one user. Repeat these with `dohle quota set`."});
  }
  return names;
}

}  // namespace

std::vector<Json> ExportManifests(const ClusterContents& contents, const std::string& cluster,
                                  Findings& findings) {
  std::vector<Json> manifests;
  // A User is left out as a whole, because it would gain permissions if it lost only an invalid denial.
  const auto add = [&](Json manifest, std::string object, const std::vector<api::FieldError>& errors) {
    if (errors.empty()) return manifests.push_back(std::move(manifest));
    std::erase_if(findings, [&](const strimzi::Finding& finding) { return finding.object == object; });
    findings.push_back(
        {Outcome::kNotConverted, object, "",
         fmt::format("It is left out, because its manifest would be invalid: {}.", ToString(errors))});
  };
  for (const ExportedTopic& topic : contents.topics) {
    const Json manifest = ExportTopic(topic, cluster, findings);
    add(manifest, "Topic " + topic.name,
        api::DecodeTopicSpec(manifest, api::UnknownFields::kRejected).errors);
  }
  for (const std::string& name : ExportedUserNames(contents, findings)) {
    const Json manifest = ExportUser(contents, name, cluster, findings);
    api::UserSpec spec;
    auto errors = api::DecodeFields(manifest, api::FieldsOf(spec), api::UnknownFields::kRejected);
    api::Validate(ResourceNameFor(name), spec, errors);
    add(manifest, std::string(kUserPrincipalPrefix) + name, errors);
  }
  return manifests;
}

}  // namespace dohle::cli
