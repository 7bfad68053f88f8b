// Declares the responses of a broker's /readyz that the operator recognises. The two may have different versions, so the
// texts must not change.
#pragma once

#include <string_view>

namespace dohle::kafka {

// The text names no setting, because the port needs no login.
inline constexpr std::string_view kInvalidSaslReadiness =
    "The broker is not ready, because its stored SASL settings are invalid. See its log.\n";

}  // namespace dohle::kafka
