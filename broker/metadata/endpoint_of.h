// Looks up the address of a broker in the metadata. The function is pure and may be called from any thread.
#pragma once

#include <optional>
#include <string_view>

#include "broker/metadata/image.h"
#include "lib/env/transport.h"

namespace dohle::metadata {

// Returns the address that `broker` advertises for `listener`. For traffic between brokers, pass the value of
// inter.broker.listener.name. Returns nullopt if the broker is not registered or has no such listener. The
// address of a fenced broker is returned too, so the result does not imply that the broker is reachable.
std::optional<env::Endpoint> EndpointOf(const MetadataImage& image, NodeId broker, std::string_view listener);

}  // namespace dohle::metadata
