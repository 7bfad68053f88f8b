// The functions through which a connection learns that the operator has revoked its principal.
#pragma once

#include <functional>
#include <optional>

#include "lib/kafka/principal.h"
#include "lib/kafka/user_registry.h"

namespace dohle::server {

// Returns true if the connection of `principal` must end. It belongs to one connection and to its executor.
using RevocationCheck = std::function<bool(const kafka::Principal& principal)>;

// Creates the check for a new connection. `certificate` is set if the principal comes from a certificate.
using RevocationCheckFactory =
    std::function<RevocationCheck(std::optional<kafka::ClientCertificate> certificate)>;

}  // namespace dohle::server
