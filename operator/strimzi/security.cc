#include "operator/strimzi/security.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "operator/strimzi/metadata.h"

namespace dohle::strimzi {
namespace {

// A field of a listener that keeps clients out or hides their traffic.
struct Protection {
  std::string_view field;
  std::string_view gap;  // A sentence that explains why the protection cannot be converted.
  // Converts the field into the Cluster's listener, and returns false if it cannot do so completely. It is
  // null for as long as a Cluster has no such feature.
  bool (*convert)(const Field& field, Json& listener) = nullptr;
};

constexpr Protection kProtections[] = {
    {"tls", "A Cluster does not support TLS yet."},
    {"authentication", "A Cluster does not support authentication yet."},
    {"networkPolicyPeers", "The operator creates no NetworkPolicy, so you need to write your own."}};

constexpr std::string_view kSecurityPrefixes[] = {"allow.everyone.",
                                                  "authorizer.",
                                                  "connection.failed.authentication.",
                                                  "connections.max.reauth.",
                                                  "delegation.token.",
                                                  "password.",
                                                  "principal.",
                                                  "sasl.",
                                                  "security.",
                                                  "ssl.",
                                                  "super.user"};

// Anything but an explicit `false` or an empty list counts, so a malformed value errs on the safe side.
bool IsInUse(const Field& field) {
  return field.present() && field.Peek() != Json(false) && field.Peek() != Json::array();
}

// The class often selects a private load balancer, whereas the default class is usually public.
Field LoadBalancerClass(const Field& listener) {
  return listener["type"].PeekString() == "loadbalancer" ? listener["configuration"]["class"]
                                                         : listener.Absent();
}

bool IsProtected(const Field& listener) {
  return LoadBalancerClass(listener).present() ||
         std::ranges::any_of(kProtections, [&](const Protection& p) { return IsInUse(listener[p.field]); });
}

}  // namespace

bool ConvertListenerSecurity(const Field& listener, const ImportOptions& options, Json& out) {
  bool keep = true;
  for (const Protection& protection : kProtections) {
    const Field field = listener[protection.field];
    if (!IsInUse(field)) {
      field.TakeIfEqual(field.Peek());
    } else if (protection.convert != nullptr && protection.convert(field, out)) {
      continue;
    } else if (options.allow_plaintext) {
      field.Report(Outcome::kUnprotected,
                   fmt::format("{} The listener is open to every client that can reach it.", protection.gap));
    } else {
      field.Report(Outcome::kNotConverted, protection.gap);
      keep = false;
    }
  }
  if (const Field balancer_class = LoadBalancerClass(listener); balancer_class.present()) {
    balancer_class.Report(options.allow_plaintext ? Outcome::kUnprotected : Outcome::kNotConverted,
                          "A Cluster uses the default class of load balancers, which may be public.");
    keep = keep && options.allow_plaintext;
  }
  if (!keep) {
    listener.Report(
        Outcome::kNotConverted,
        "This listener is left out, because it would lose its protection. Its clients cannot connect. "
        "To convert it into an open listener, use --allow-plaintext.");
  }
  return keep;
}

void ReviewAddedListener(const Field& listeners, const ImportOptions& options) {
  const std::vector<Field> items = listeners.Items();
  // An external listener that is limited to some source ranges does not admit the Pods of the cluster either.
  const bool restricted = std::ranges::any_of(items, [](const Field& listener) {
    return IsProtected(listener) || listener["configuration"]["loadBalancerSourceRanges"].present();
  });
  const std::string_view need =
      "A Cluster needs an internal listener, which every Pod can use without credentials.";
  if (!restricted) {
    listeners.Remark(Outcome::kChanged, fmt::format("{} The import has added one.", need));
  } else if (options.allow_plaintext) {
    listeners.Remark(Outcome::kUnprotected, fmt::format("{} The import has added one.", need));
  } else {
    listeners.Remark(Outcome::kError,
                     fmt::format("{} This cluster has no such listener today. Stay with Strimzi if you need "
                                 "that protection, or accept an open cluster with --allow-plaintext.",
                                 need));
  }
}

void ConvertClusterSecurity(const Field& spec, const ImportOptions& options) {
  const std::string_view gap =
      "A Cluster does not support authorization yet, so every client could read, write and delete "
      "everything.";
  const Field authorization = spec["kafka"]["authorization"];
  if (options.allow_plaintext) {
    authorization.Report(Outcome::kUnprotected, gap);
  } else {
    authorization.Report(Outcome::kError,
                         fmt::format("{} Stay with Strimzi if you need it, or accept an open cluster with "
                                     "--allow-plaintext.",
                                     gap));
  }
  for (const char* authority : {"clusterCa", "clientsCa"})
    spec[authority].Report(Outcome::kNotConverted, "A Cluster does not support TLS yet.");
  spec["kafka"].Remark(
      Outcome::kChanged,
      "Strimzi encrypts and authenticates the traffic between nodes, and a Cluster does not yet. "
      "Use a NetworkPolicy to keep other Pods away from the controller port 9093.");
}

void ConvertUser(Source& user) {
  user.root().Report(Outcome::kNotConverted,
                     "Dohle has no users yet. The credentials, ACLs and quotas of this user do not apply.");
}

bool IsSecurityProperty(std::string_view key) {
  if (key.starts_with("listener.name."))
    return !key.ends_with(".max.connections") && !key.ends_with(".max.connection.creation.rate");
  return StartsWithAny(key, kSecurityPrefixes);
}

void ConvertSecurityProperty(const Field& property) {
  property.Report(
      Outcome::kNotConverted,
      "A Cluster does not support TLS, authentication or authorization yet, so this has no effect.");
}

}  // namespace dohle::strimzi
