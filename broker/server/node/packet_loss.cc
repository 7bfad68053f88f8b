#include "broker/server/node/packet_loss.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "lib/base/check.h"

namespace dohle::server {
namespace {

constexpr absl::Duration kRetransmissionDelay = absl::Milliseconds(190);
constexpr absl::Duration kMaxPingLateness = absl::Milliseconds(100);
// A loss of 30 % in both directions delays about 16 of 32 pings, and a loss of 10 % about 6.
constexpr int kMinDelayedOfLossyLink = 12;
constexpr int kMinRunsOfLossyLink = 5;
constexpr int kMaxExceptionalPings = 2;
// The connection of a lossy link is often closed for several seconds.
constexpr absl::Duration kRatingLifetime = absl::Seconds(10);
// A node that has stopped pinging has probably stopped too. A voter records its own ratings only once a second.
constexpr absl::Duration kDownRatingLifetime = absl::Seconds(2);

}  // namespace

void LinkHistory::Record(env::MonotonicTime now, absl::Duration lateness, absl::Duration round_trip) {
  // The estimate rises slowly, so that it follows a lasting change of the route.
  fastest_ = std::min(round_trip, fastest_ + absl::Milliseconds(1));
  delayed_ = (delayed_ << 1) | (round_trip - fastest_ >= kRetransmissionDelay ? 1U : 0U);
  sent_late_ = (sent_late_ << 1) | (lateness > kMaxPingLateness ? 1U : 0U);
  recorded_ = (recorded_ << 1) | 1U;
  last_ = now;
}

LinkQuality LinkHistory::Rate(env::MonotonicTime now) const {
  DOHLE_CHECK(((delayed_ | sent_late_) & ~recorded_) == 0);
  const int delayed = std::popcount(delayed_);
  if (delayed <= kMaxExceptionalPings && recorded_ == UINT32_MAX && now - last_ < 4 * kPingInterval)
    return LinkQuality::kClean;
  const int runs = std::popcount(delayed_ & ~(delayed_ << 1));
  const bool lossy = delayed >= kMinDelayedOfLossyLink && runs >= kMinRunsOfLossyLink &&
                     std::popcount(sent_late_) <= kMaxExceptionalPings && now - last_ < kRatingLifetime;
  return lossy ? LinkQuality::kLossy : LinkQuality::kUnknown;
}

void LossDetector::OnRatings(NodeId node, const LinkRatings& links, env::MonotonicTime now) {
  DOHLE_CHECK(node != kNoNode);
  ratings_[node] = {links, now};
}

int LossDetector::CountLinks(LinkQuality quality, NodeId node, bool touching) const {
  int count = 0;
  for (const auto& [from, ratings] : ratings_) {
    for (const LinkRating& link : ratings.links) {
      if (link.quality == quality && (from == node || link.voter == node) == touching) ++count;
    }
  }
  return count;
}

bool LossDetector::OthersLosePackets(NodeId node) const {
  return CountLinks(LinkQuality::kLossy, node, /*touching=*/false) > 0;
}

std::vector<NodeId> LossDetector::UnableToReach(NodeId voter, env::MonotonicTime now) const {
  std::vector<NodeId> nodes;
  for (const auto& [from, ratings] : ratings_) {
    const bool down = std::ranges::count(ratings.links, LinkRating{voter, LinkQuality::kDown}) > 0;
    if (down && now - ratings.time < kDownRatingLifetime) nodes.push_back(from);
  }
  return nodes;
}

NodeId LossDetector::FindSuspect() const {
  for (const auto& [node, ratings] : ratings_) {
    if (std::ranges::count(ratings.links, LinkQuality::kLossy, &LinkRating::quality) >= 2 &&
        CountLinks(LinkQuality::kClean, node, /*touching=*/true) == 0 && !OthersLosePackets(node) &&
        CountLinks(LinkQuality::kClean, node, /*touching=*/false) > 0)
      return node;
  }
  return kNoNode;
}

NodeId LossDetector::Judge(env::MonotonicTime now) {
  std::erase_if(ratings_, [now](const auto& entry) { return now - entry.second.time >= kRatingLifetime; });
  const NodeId suspect = FindSuspect();
  DOHLE_CHECK(suspect == kNoNode || ratings_.contains(suspect));
  if (std::exchange(suspect_, suspect) != suspect) suspected_since_ = now;
  if (suspect != kNoNode && now - suspected_since_ >= kConfirmation) lossy_ = suspect;
  if (lossy_ == kNoNode) return kNoNode;
  if (CountLinks(LinkQuality::kLossy, lossy_, /*touching=*/true) > 0) lossy_until_ = now + kProbation;
  if (now >= lossy_until_) lossy_ = kNoNode;
  return lossy_;
}

}  // namespace dohle::server
