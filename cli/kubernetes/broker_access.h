// Decides through which listener and which Pods the tool reaches a Cluster. The functions are pure, and they accept
// any JSON.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/env/transport.h"
#include "operator/api/security.h"
#include "operator/k8s/json.h"

namespace dohle::cli {

struct ChosenListener {
  std::string name;  // The name in the brokers' configuration, such as "INTERNAL".
  int32_t port = 0;  // The port of the container.
  bool tls = false;
};

// Returns a listener of `cluster` that accepts `login`, preferably one with TLS. Without a login, it returns the
// listener through which the operator connects. Returns kFailedPrecondition if there is no such listener.
StatusOr<ChosenListener> ChooseListener(const k8s::Json& cluster,
                                        std::optional<api::AuthenticationType> login);

struct BrokerPod {
  std::string name;
  env::Endpoint advertised;
  std::string ip = {};
  bool ready = false;
};

// Returns the running Pods that serve `listener`, with the ready ones first. The addresses come from the Pods'
// arguments, so they are also correct while the operator is down or is rolling out a change.
std::vector<BrokerPod> BrokerPodsOf(const std::vector<k8s::Json>& pods, std::string_view listener);

}  // namespace dohle::cli
