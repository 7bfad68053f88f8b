// Parses network addresses in the forms that Apache Kafka's configuration allows.
#pragma once

#include <optional>
#include <string_view>

#include "lib/env/transport.h"

namespace dohle::kafka {

// Parses "host:port". The host may be empty, an IPv6 address may be in brackets, and a prefix such as
// "CONTROLLER://" is skipped. Returns nothing if the text has another form. May be called on any thread.
std::optional<env::Endpoint> ParseHostPort(std::string_view text);

}  // namespace dohle::kafka
