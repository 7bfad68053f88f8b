// Defines the pings with which Dohle nodes detect a frozen or unreachable node within two seconds. Every node
// pings every voter of the metadata quorum (ping_sender.h), and the voters notice when the pings of a node stop
// (ping_monitor.h).
//
// A ping is an ApiVersions request with a reserved software name, and its client id is the cluster id. A voter
// acknowledges it with an empty list of APIs. Apache Kafka returns its usual list,
// so a ping does them no harm and reveals that they do not take part. A voter also returns its usual list if its
// pings are turned off, or if the sender is not allowed to send the heartbeats of a broker.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "absl/time/time.h"
#include "lib/base/ids.h"

namespace dohle::server {

inline constexpr std::string_view kPingSoftwareName = "dohle-ping";
inline constexpr absl::Duration kPingInterval = absl::Milliseconds(250);

// A link is down if it is not known to be lossy, and its last connection attempt or ping has failed.
enum class LinkQuality : uint8_t { kUnknown, kClean, kLossy, kDown };

// The sender's rating of its link to one voter (see packet_loss.h).
struct LinkRating {
  NodeId voter = kNoNode;
  LinkQuality quality = LinkQuality::kUnknown;

  friend bool operator==(const LinkRating&, const LinkRating&) = default;
};
using LinkRatings = absl::InlinedVector<LinkRating, 4>;

struct Ping {
  NodeId node = kNoNode;
  int64_t process = 0;           // A random number that changes when the node restarts.
  BrokerEpoch broker_epoch{-1};  // It is -1 unless the node is a registered broker.
  LinkRatings links = {};        // The text omits the links of unknown quality.

  friend bool operator==(const Ping&, const Ping&) = default;
};

// Returns the software version that carries `ping`. It matches the pattern of KIP-511.
std::string FormatPing(const Ping& ping);
// Reverses FormatPing(). Returns nullopt if `text` is malformed. Unknown fields at the end are ignored.
std::optional<Ping> ParsePing(std::string_view text);

}  // namespace dohle::server
