// The reasons for which a Kafka connection ends. Each reason is a value of the label `reason` of the metric
// dohle_connections_closed_total.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace dohle::server {

enum class CloseReason : uint8_t {
  kClient,                 // The client closed the connection, or the network failed.
  kIdle,                   // The connection was unused for connections.max.idle.ms.
  kInvalidRequest,         // A request was malformed or too large, or its API is not served.
  kWrongProtocol,          // The client spoke HTTP or the PROXY protocol, or it used or omitted TLS wrongly.
  kStalledRequest,         // A request stopped arriving or arrived too slowly.
  kUnreadResponse,         // The client did not read a response.
  kMemory,                 // Other connections needed the memory.
  kConnectionLimit,        // There were too many connections.
  kResponseTooLarge,       // A response exceeded the size limit.
  kRequestFailed,          // Closing was the only way to report an error, for example with acks=0.
  kShutdown,               // The broker stopped.
  kTlsHandshake,           // The TLS handshake failed or timed out.
  kAuthenticationFailed,   // SASL authentication failed, or the client sent other requests instead.
  kAuthenticationTimeout,  // SASL authentication took too long.
  kSessionExpired,         // The client sent a request after the end of its SASL session.
  kCredentialRevoked,      // The client's User, SCRAM credential or delegation token was deleted.
  kTopicGrown,             // A topic has more partitions, and the client should refresh its metadata.
};

// The label values, in the order of the enumerators.
inline constexpr std::array<std::string_view, 17> kCloseReasonNames = {"client",
                                                                       "idle",
                                                                       "invalid_request",
                                                                       "wrong_protocol",
                                                                       "stalled_request",
                                                                       "unread_response",
                                                                       "memory",
                                                                       "connection_limit",
                                                                       "response_too_large",
                                                                       "request_failed",
                                                                       "shutdown",
                                                                       "tls_handshake",
                                                                       "authentication_failed",
                                                                       "authentication_timeout",
                                                                       "session_expired",
                                                                       "credential_revoked",
                                                                       "topic_grown"};

}  // namespace dohle::server
