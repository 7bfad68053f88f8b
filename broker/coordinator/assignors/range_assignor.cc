#include <algorithm>
#include <functional>
#include <queue>
#include <tuple>
#include <utility>

#include "broker/coordinator/assignors/ownership.h"

namespace dohle::coordinator {
namespace {

// Static members come first and are ordered by their instance ids, so they keep their ranges in a restart.
bool PrecedesInRanges(const AssignorInput::Member& a, const AssignorInput::Member& b) {
  return std::tuple(!a.instance_id, a.instance_id, a.member_id) <
         std::tuple(!b.instance_id, b.instance_id, b.member_id);
}

// Merges the cohorts' members only until the partitions run out. Visiting every subscriber of every topic
// would take quadratic time.
void SplitIntoRanges(const Ownership& ownership, Ownership::Topic& topic) {
  using Cursor = std::pair<Ownership::Rank, size_t>;  // A member and its position in its cohort.
  std::priority_queue<Cursor, std::vector<Cursor>, std::greater<>> cursors;
  for (const size_t cohort : topic.cohorts) cursors.emplace(ownership.cohorts()[cohort].members.front(), 0);
  const size_t subscribers = ownership.CountSubscribers(topic);
  const size_t partitions = topic.owners.size();
  auto next = topic.owners.begin();
  for (size_t served = 0; next != topic.owners.end(); ++served) {
    const auto [rank, position] = cursors.top();
    cursors.pop();
    next = std::fill_n(next, partitions / subscribers + (served < partitions % subscribers ? 1 : 0), rank);
    const std::vector<Ownership::Rank>& members = ownership.cohorts()[ownership.cohort_of(rank)].members;
    if (position + 1 < members.size()) cursors.emplace(members[position + 1], position + 1);
  }
}

}  // namespace

std::vector<ChangedTarget> AssignRanges(const AssignorInput& input) {
  Ownership ownership(input, &PrecedesInRanges);
  for (Ownership::Topic& topic : ownership.topics()) SplitIntoRanges(ownership, topic);
  return ownership.Changes();
}

}  // namespace dohle::coordinator
