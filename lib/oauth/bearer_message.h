// The first message of an OAUTHBEARER client (RFC 7628, section 3.1). The functions are pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace dohle::oauth {

inline constexpr std::string_view kOauthBearer = "OAUTHBEARER";
// A client sends this message to acknowledge the server's error challenge.
inline constexpr std::string_view kErrorAcknowledgement = "\x01";

struct BearerMessage {
  std::string authorization_id;  // Empty if the client has given none.
  std::string token;
};

// Returns nullopt if `message` is malformed. Extensions (KIP-342) are checked for their syntax and dropped.
std::optional<BearerMessage> ParseBearerMessage(std::string_view message);

std::string FormatBearerMessage(std::string_view token);

}  // namespace dohle::oauth
