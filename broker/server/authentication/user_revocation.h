// Applies the user registry in the metadata (lib/kafka/user_registry.h) to the connections of a listener.
#pragma once

#include "broker/metadata/publisher.h"
#include "broker/server/network/revocation_check.h"

namespace dohle::server {

// Returns a factory that may be called on any thread. `metadata` must outlive the factory and its checks.
RevocationCheckFactory CheckUserRegistry(const metadata::MetadataCache& metadata);

}  // namespace dohle::server
