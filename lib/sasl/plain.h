// The mechanism PLAIN (RFC 4616, KIP-43). The password crosses the network as it is, so the connection should
// use TLS.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "lib/sasl/mechanism.h"

namespace dohle::sasl {

inline constexpr std::string_view kPlain = "PLAIN";

// The parts of a PLAIN token, which point into the token.
struct PlainMessage {
  std::string_view authorization_id;
  std::string_view user;
  std::string_view password;
};
// Returns kInvalidArgument, with Apache Kafka's message for the client, if `token` is malformed.
StatusOr<PlainMessage> ParsePlainMessage(std::string_view token);

// Returns a server that accepts `passwords`, whose keys are the user names. An unknown user and a wrong
// password cause the same response after the same work.
std::unique_ptr<ServerMechanism> MakePlainServer(const std::map<std::string, std::string>& passwords);

std::unique_ptr<ClientMechanism> MakePlainClient(std::string_view user, std::string_view password);

}  // namespace dohle::sasl
