#include "operator/strimzi/listeners.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/ascii.h"
#include "operator/api/cluster.h"
#include "operator/k8s/object.h"
#include "operator/strimzi/external_access.h"
#include "operator/strimzi/security.h"

namespace dohle::strimzi {
namespace {

// Hands out the ports and names that neither the operator nor a listener of the Kafka resource uses.
class FreeIdentities {
 public:
  explicit FreeIdentities(const std::vector<Field>& listeners) {
    for (const Field& listener : listeners) {
      ports_.insert(k8s::FindInt(listener.Peek(), "port", 0));
      names_.insert(listener["name"].PeekString());
    }
  }

  int64_t NextPort() {
    int64_t port = api::Listener().port;
    while (!ports_.insert(port).second) ++port;
    return port;
  }

  std::string NextName(const std::string& wanted) {
    std::string name = wanted;
    for (int suffix = 2; !names_.insert(name).second; ++suffix) name = wanted + std::to_string(suffix);
    return name;
  }

 private:
  std::set<int64_t> ports_ = {api::kControllerPort, api::kMetricsPort};
  std::set<std::string> names_;
};

// Returns the type in a Cluster, or an empty string if the listener has been reported as not convertible.
std::string ConvertListenerType(const Field& listener) {
  const Field type = listener["type"];
  if (type.TakeIfEqual("internal")) return "Internal";
  if (type.TakeIfEqual("nodeport")) return "NodePort";
  if (type.TakeIfEqual("loadbalancer")) return "LoadBalancer";
  if (type.PeekString() == "cluster-ip") {
    type.Report(
        Outcome::kChanged,
        "This becomes an internal listener. Clients reach each broker by the DNS name of its Pod, and "
        "there is no Service for each broker.");
    return "Internal";
  }
  listener.Report(
      Outcome::kNotConverted,
      "This listener is left out. Routes and Ingresses find a broker by the host name in TLS. To do "
      "the same, add a listener of type Gateway with tlsRoutes.");
  return "";
}

void ConvertNameAndPort(const Field& listener, FreeIdentities& free, Json& out) {
  const std::string name = listener["name"].TakeString().value_or("");
  out["name"] = name;
  if (name == "controller" || name == "metrics" || (!name.empty() && absl::ascii_isdigit(name[0]))) {
    const std::string other = free.NextName("l" + name);
    out["name"] = other;
    listener["name"].Remark(
        Outcome::kChanged,
        fmt::format("A Cluster does not allow this name, so the listener is called {}.", other));
  }
  const Field port = listener["port"];
  port.CopyTo(out, "port");
  if (port.Peek() == api::kControllerPort || port.Peek() == api::kMetricsPort) {
    const int64_t other = free.NextPort();
    out["port"] = other;
    port.Remark(
        Outcome::kChanged,
        fmt::format("Dohle reserves this port, so the listener uses port {}. Update its clients.", other));
  }
}

void ConvertConnectionLimits(const Field& configuration, const std::string& name, Json& spec) {
  for (const auto& [key, property] :
       {std::pair("maxConnections", "max.connections"),
        std::pair("maxConnectionCreationRate", "max.connection.creation.rate")}) {
    const Field limit = configuration[key];
    if (limit.present()) limit.CopyTo(spec["config"][fmt::format("listener.name.{}.{}", name, property)], "");
  }
}

}  // namespace

void ConvertListeners(const Field& listeners, const Templates& templates, const ImportOptions& options,
                      Json& spec) {
  const std::vector<Field> items = listeners.Items();
  FreeIdentities free(items);
  Json converted = Json::array();
  bool has_internal = false;
  for (const Field& listener : items) {
    Json out = Json::object();
    if (!ConvertListenerSecurity(listener, options, out)) continue;
    const std::string type = ConvertListenerType(listener);
    if (type.empty()) continue;
    out["type"] = type;
    ConvertNameAndPort(listener, free, out);
    ConvertConnectionLimits(listener["configuration"], k8s::FindString(out, "name"), spec);
    if (type == "Internal") {
      has_internal = true;
    } else {
      ConvertExternalAccess(listener["configuration"], templates, k8s::FindInt(spec, "brokers", 0), out);
    }
    converted.push_back(std::move(out));
  }
  if (!has_internal) {
    ReviewAddedListener(listeners, options);
    converted.push_back(
        {{"name", free.NextName("internal")}, {"port", free.NextPort()}, {"type", "Internal"}});
  }
  spec["listeners"] = std::move(converted);
}

}  // namespace dohle::strimzi
