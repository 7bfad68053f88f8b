#include "operator/local/service_proxy.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "operator/k8s/object.h"
#include "operator/local/object_fields.h"

namespace dohle::local {
namespace {

using k8s::Json;

uint16_t AsPort(int64_t number) { return number > 0 && number < 65536 ? static_cast<uint16_t>(number) : 0; }

// Returns the port in the Service's annotation, or 0 if there is none.
uint16_t LocalPortOf(const Json& service) {
  const std::string text = MapEntry(service, "metadata.annotations", kLocalPortAnnotation).value_or("");
  int32_t port = 0;
  return absl::SimpleAtoi(text, &port) ? AsPort(port) : 0;
}

bool HasLabels(const Json& pod, const Json& labels) {
  for (const auto& [key, value] : labels.items()) {
    if (!value.is_string() || MapEntry(pod, "metadata.labels", key) != value.get<std::string>()) return false;
  }
  return true;
}

// Resolves the targetPort of a Service for `pod`. Returns 0 if the Pod has no port with that name.
uint16_t TargetPort(const Json& service_port, const Json& pod) {
  const Json* target = k8s::Find(service_port, "targetPort");
  if (target == nullptr) return AsPort(k8s::FindInt(service_port, "port", 0));
  if (target->is_number_integer()) return AsPort(target->get<int64_t>());
  if (!target->is_string()) return 0;
  for (const Json& container : k8s::FindList(pod, "spec.containers")) {
    for (const Json& port : k8s::FindList(container, "ports")) {
      if (k8s::FindString(port, "name") == target->get<std::string>())
        return AsPort(k8s::FindInt(port, "containerPort", 0));
    }
  }
  return 0;
}

}  // namespace

// The two connections between one client and one Pod.
struct ServiceProxy::Relay {
  std::unique_ptr<env::Connection> client;
  std::unique_ptr<env::Connection> pod;

  void Close() {
    client->Close();
    if (pod != nullptr) pod->Close();
  }
};

ServiceProxy::ServiceProxy(env::Env& env, env::Executor& executor, k8s::Client& client)
    : env_(env),
      executor_(executor),
      client_(client),
      services_(client, env.random, k8s::kServices, [this](const auto&, const auto&) { OnService(); }),
      pods_(client, env.random, k8s::kPods, [](const auto&, const auto&) {}) {}

ServiceProxy::~ServiceProxy() = default;

env::Task<void> ServiceProxy::Run() {
  env::Spawn(executor_, pods_.Run());
  env::Spawn(executor_, ListenAgain());
  co_await services_.Run();
}

void ServiceProxy::Stop() {
  stop_.Stop();
  services_.Stop();
  pods_.Stop();
  listeners_.clear();
  for (const auto& weak : relays_) {
    if (const auto relay = weak.lock()) relay->Close();
  }
}

std::map<uint16_t, ServiceProxy::Wanted> ServiceProxy::WantedPorts() {
  contended_.clear();
  // If two Services want the same port, the older one keeps it, because its clients already use that port.
  std::vector<std::pair<std::string, k8s::ObjectName>> by_age;
  for (const auto& [name, object] : services_.objects())
    by_age.emplace_back(k8s::FindString(*object, "metadata.creationTimestamp"), name);
  std::sort(by_age.begin(), by_age.end());
  std::map<uint16_t, Wanted> wanted;
  for (const auto& [created, name] : by_age) {
    const std::shared_ptr<const Json>& object = services_.objects().at(name);
    const Json& ports = k8s::FindList(*object, "spec.ports");
    const auto want = [&](uint16_t port, size_t index) {
      if (port == 0) return;
      const auto [holder, is_first] = wanted.try_emplace(port, Wanted{name, object, index});
      if (is_first || holder->second.service == name) return;
      contended_.push_back(
          fmt::format("Cannot expose Service {} on port {}: Service {} already uses the port. Give one of "
                      "them another port.",
                      k8s::ToString(name), port, k8s::ToString(holder->second.service)));
    };
    for (size_t i = 0; i < ports.size(); ++i) want(AsPort(k8s::FindInt(ports[i], "nodePort", 0)), i);
    if (!ports.empty()) want(LocalPortOf(*object), 0);
  }
  return wanted;
}

void ServiceProxy::OnService() {
  if (stop_.stopped()) return;
  wanted_ = WantedPorts();
  std::erase_if(listeners_, [&](const auto& entry) { return !wanted_.contains(entry.first); });
  Listen();
}

env::Task<void> ServiceProxy::ListenAgain() {
  while (!co_await stop_.SleepFor(kListenRetryDelay)) Listen();
}

void ServiceProxy::Listen() {
  errors_ = contended_;
  for (const auto& [port, wanted] : wanted_) {
    if (listeners_.contains(port)) continue;
    if (StatusOr<Listeners> opened = ListenOn(port); opened.ok()) {
      listeners_[port] = *std::move(opened);
    } else {
      errors_.push_back(fmt::format("Cannot expose Service {} on port {}: {}", k8s::ToString(wanted.service),
                                    port, Message(opened.status())));
    }
  }
  env::Spawn(executor_, PublishPorts());
}

StatusOr<ServiceProxy::Listeners> ServiceProxy::ListenOn(uint16_t port) {
  env::Executor* const executors[] = {&executor_};
  const env::AcceptHandler accept = [this, port](std::unique_ptr<env::Connection> connection) {
    Accept(port, std::move(connection));
  };
  Listeners listeners;
  DOHLE_ASSIGN_OR_RETURN(listeners.ipv4, env_.transport.Listen({"127.0.0.1", port}, executors, accept));
  // Many clients try ::1 first for the name localhost, so no other program may have the port there either.
  auto ipv6 = env_.transport.Listen({"::1", port}, executors, accept);
  if (absl::IsFailedPrecondition(ipv6.status())) return ipv6.status();
  if (ipv6.ok()) listeners.ipv6 = *std::move(ipv6);
  return listeners;
}

// The next call repeats a failed write.
env::Task<void> ServiceProxy::PublishPorts() {
  const ObjectFollower::Objects services = services_.objects();
  for (const auto& [name, service] : services) {
    if (stop_.stopped()) co_return;
    Json ingress = Json::array();
    for (const auto& [port, wanted] : wanted_) {
      if (wanted.service != name || !listeners_.contains(port)) continue;
      ingress[0]["hostname"] = "localhost";
      ingress[0]["ports"].push_back({{"port", port}, {"protocol", "TCP"}});
    }
    if (ingress == k8s::FindList(*service, "status.loadBalancer.ingress")) continue;
    Json patch;
    patch["status"]["loadBalancer"]["ingress"] = std::move(ingress);
    const StatusOr<Json> patched =
        co_await client_.MergePatch(k8s::kServices, name, std::move(patch), k8s::Subresource::kStatus);
    patched.IgnoreError();
  }
}

std::optional<env::Endpoint> ServiceProxy::Choose(const Wanted& wanted) {
  const Json* labels = k8s::Find(*wanted.object, "spec.selector");
  const Json* ports = k8s::Find(*wanted.object, "spec.ports");
  // A Service without a selector selects no Pods.
  if (labels == nullptr || !labels->is_object() || labels->empty()) return std::nullopt;
  std::vector<env::Endpoint> ready;
  for (const auto& [name, pod] : pods_.objects()) {
    if (name.ns != wanted.service.ns || k8s::ReadyStatus(*pod) != "True" || !HasLabels(*pod, *labels))
      continue;
    const env::Endpoint endpoint{k8s::FindString(*pod, "status.podIP"),
                                 TargetPort((*ports)[wanted.port_index], *pod)};
    if (endpoint.port != 0 && !endpoint.host.empty()) ready.push_back(endpoint);
  }
  if (ready.empty()) return std::nullopt;
  return ready[turn_++ % ready.size()];
}

void ServiceProxy::Accept(uint16_t port, std::unique_ptr<env::Connection> connection) {
  std::erase_if(relays_, [](const auto& weak) { return weak.expired(); });
  if (stop_.stopped() || relays_.size() >= kMaxProxiedConnections) return;
  auto relay = std::make_shared<Relay>();
  relay->client = std::move(connection);
  relays_.push_back(relay);
  env::Spawn(executor_, Serve(port, std::move(relay)));
}

env::Task<void> ServiceProxy::Serve(uint16_t port, std::shared_ptr<Relay> relay) {
  const auto wanted = wanted_.find(port);
  if (wanted == wanted_.end()) co_return;
  const std::optional<env::Endpoint> endpoint = Choose(wanted->second);
  if (!endpoint) co_return;
  auto connection = co_await env_.transport.Connect(executor_, *endpoint, kProxyConnectTimeout);
  if (!connection.ok() || stop_.stopped()) co_return;
  relay->pod = std::move(*connection);
  env::Spawn(executor_, Copy(relay, true));
  env::Spawn(executor_, Copy(relay, false));
  // Both coroutines share the relay, so that no connection is destroyed while one of them waits on it.
}

env::Task<void> ServiceProxy::Copy(std::shared_ptr<Relay> relay, bool to_pod) {
  env::Connection& from = to_pod ? *relay->client : *relay->pod;
  env::Connection& to = to_pod ? *relay->pod : *relay->client;
  std::string buffer(kProxyBufferBytes, '\0');
  for (;;) {
    const StatusOr<size_t> got = co_await env::ReadSome(from, buffer.data(), buffer.size());
    if (!got.ok() || *got == 0) break;
    const std::string_view data(buffer.data(), *got);
    const Status written = co_await env::WriteAll(to, data);
    if (!written.ok()) break;
  }
  // Close both directions. Kafka never half-closes a connection, and the transport does not support it.
  relay->Close();
}

}  // namespace dohle::local
