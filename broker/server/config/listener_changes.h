// Decides which dynamic values of `listeners` and listener.security.protocol.map a node accepts (KIP-226).
//
// The two keys only make sense together, so a node either uses or ignores both. The functions are pure and
// may be called on any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/server/config/listener_config.h"

namespace dohle::server {

// Returns whether `name` is `listeners` or listener.security.protocol.map.
bool IsListenersKey(std::string_view name);

// Returns the listener with the upper-case `name`, or null.
const ListenerConfig* FindListener(const std::vector<ListenerConfig>& listeners, std::string_view name);

// Returns whether `listeners` has one with the name and the protocol of `listener`.
bool HasListener(const std::vector<ListenerConfig>& listeners, const ListenerConfig& listener);

// Returns a sentence for the client if one of the listeners `before` has another protocol in `after`.
std::optional<std::string> ProtocolChangeRefusal(const std::vector<ListenerConfig>& before,
                                                 const std::vector<ListenerConfig>& after);

// Returns a sentence for the client or the log if a node with the settings `static_values` must not use the
// values that the two keys have in `dynamic`. Compared with the static configuration, these values must not:
//  - change the protocol of a listener,
//  - remove an advertised listener, or
//  - add, remove or move a controller listener, the inter-broker listener or dohle.operator.listener.
std::optional<std::string> ListenersRefusal(const ConfigMap& static_values, const ConfigMap& dynamic);

}  // namespace dohle::server
