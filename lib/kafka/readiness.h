// Declares the tokens by which the operator recognises a response of a broker's /readyz. The body begins with the token,
// and a sentence for people follows. The two programs may have different versions, so a token must not change.
#pragma once

#include <string_view>

namespace dohle::kafka {

inline constexpr std::string_view kInvalidSaslToken = "InvalidSaslSettings:";

}  // namespace dohle::kafka
