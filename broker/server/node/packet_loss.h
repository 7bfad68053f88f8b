// Finds a node that loses so many packets that it cannot serve clients, although some of its pings arrive.
//
// TCP sends a lost packet again after at least 200 ms, so a loss shows as a late acknowledgement of a ping. Each node
// rates its links to the voters with a LinkHistory, and includes the ratings in its pings. Each voter compares them with
// a LossDetector. A wrong verdict costs a failover, so these cases lead to none:
//  - A slow or distant node is late every time, whereas losses alternate with prompt acknowledgements.
//  - A starved node also sends its pings late.
//  - A busy voter acknowledges late, but its own pings are acknowledged in time.
//  - If the whole cluster is overloaded or loses packets, the links between the other nodes are not clean.
//
// The classes read no clock, and are not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "absl/time/time.h"
#include "broker/server/node/ping.h"
#include "lib/env/clock.h"

namespace dohle::server {

// Rates one link by its last 32 pings.
class LinkHistory {
 public:
  // Records a ping that was sent `lateness` after its due time, and was acknowledged or timed out after `round_trip`.
  void Record(env::MonotonicTime now, absl::Duration lateness, absl::Duration round_trip);
  LinkQuality Rate(env::MonotonicTime now) const;

 private:
  // Each ping has one bit, and the lowest one is the newest. A link is clean only after a whole window of pings.
  uint32_t delayed_ = 0;
  uint32_t sent_late_ = 0;
  uint32_t recorded_ = 0;
  absl::Duration fastest_ = absl::InfiniteDuration();  // The round trip without a loss.
  env::MonotonicTime last_;
};

class LossDetector {
 public:
  // The evidence against a node must last for this long.
  static constexpr absl::Duration kConfirmation = absl::Seconds(3);
  // A verdict ends when no link of its node has been lossy for this long.
  static constexpr absl::Duration kProbation = absl::Minutes(1);

  void OnRatings(NodeId node, const LinkRatings& links, env::MonotonicTime now);
  // Returns the one node that counts as lossy, or kNoNode. It should be called about once a second.
  //
  // A node becomes lossy if at least two of its own links are lossy, no link from or to it is clean, no link between
  // other nodes is lossy, and at least one of those is clean.
  NodeId Judge(env::MonotonicTime now);
  // Returns true if a link between two nodes other than `node` is lossy.
  bool OthersLosePackets(NodeId node) const;
  // Returns the nodes whose current pings report that they cannot reach `voter`.
  std::vector<NodeId> UnableToReach(NodeId voter, env::MonotonicTime now) const;

 private:
  struct Ratings {
    LinkRatings links;
    env::MonotonicTime time;
  };

  // Counts the links with `quality` that begin or end at `node`, or all other ones if `touching` is false.
  int CountLinks(LinkQuality quality, NodeId node, bool touching) const;
  NodeId FindSuspect() const;

  std::map<NodeId, Ratings> ratings_;
  NodeId suspect_ = kNoNode;
  env::MonotonicTime suspected_since_;
  NodeId lossy_ = kNoNode;
  env::MonotonicTime lossy_until_;
};

}  // namespace dohle::server
