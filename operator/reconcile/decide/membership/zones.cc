#include "operator/reconcile/decide/membership/zones.h"

#include <algorithm>
#include <tuple>

#include "lib/base/check.h"
#include "operator/api/cluster.h"

namespace dohle::reconcile {
namespace {

int32_t ZoneSize(const NodeZones& nodes, const std::string& zone) {
  int32_t size = 0;
  for (const auto& [id, other] : nodes) size += other == zone ? 1 : 0;
  return size;
}

bool IsListedZone(const std::vector<std::string>& zones, const std::string& zone) {
  return std::ranges::count(zones, zone) > 0;
}

int32_t NextToLeave(const std::vector<std::string>& zones, const NodeZones& nodes) {
  DOHLE_CHECK(!nodes.empty());
  std::map<std::string, int32_t> sizes;
  for (const auto& [id, zone] : nodes) ++sizes[zone];
  std::tuple<bool, bool, int32_t, int32_t> best;
  for (const auto& [id, zone] : nodes)
    best = std::max(best, std::tuple(zone.empty(), !IsListedZone(zones, zone), sizes[zone], id));
  return std::get<3>(best);
}

// Adds a new broker to `staying` and to `choice`. It gets the lowest free ID that can go to one of the zones
// with the fewest brokers. Returns false if there is no such ID. If `any_id` is true, the broker gets the
// lowest free ID, whatever its zone is.
bool AddBrokerToZone(const BrokerChoiceInput& input, bool any_id, NodeZones* staying, BrokerChoice* choice) {
  const std::string smallest = input.zones.empty() ? "" : SmallestZone(input.zones, *staying);
  for (int32_t id = 0; id < api::kMaxBrokers; ++id) {
    if (input.brokers.contains(id) || choice->added.contains(id)) continue;
    const std::string zone = input.reserved.contains(id) ? input.reserved.at(id) : smallest;
    // A replacement with an ID in `remove_first` would be the next broker to leave.
    const bool suits = IsListedZone(input.zones, zone) &&
                       ZoneSize(*staying, zone) == ZoneSize(*staying, smallest) &&
                       std::ranges::count(input.remove_first, id) == 0;
    if (!suits && !any_id) continue;
    (*staying)[id] = choice->added[id] = zone;
    return true;
  }
  return false;
}

}  // namespace

std::string SmallestZone(const std::vector<std::string>& zones, const NodeZones& nodes) {
  DOHLE_CHECK(!zones.empty());
  const std::string* smallest = &zones.front();
  for (const std::string& zone : zones) {
    if (ZoneSize(nodes, zone) < ZoneSize(nodes, *smallest)) smallest = &zone;
  }
  return *smallest;
}

std::optional<int32_t> MisplacedNode(const std::vector<std::string>& zones, const NodeZones& nodes) {
  if (zones.empty() || nodes.empty() || ZoneSize(nodes, "") > 0) return std::nullopt;
  const int32_t id = NextToLeave(zones, nodes);
  const std::string& zone = nodes.at(id);
  if (IsListedZone(zones, zone) && ZoneSize(nodes, zone) <= ZoneSize(nodes, SmallestZone(zones, nodes)) + 1)
    return std::nullopt;
  return id;
}

BrokerChoice ChooseBrokers(const BrokerChoiceInput& input) {
  DOHLE_CHECK(input.wanted >= 1 && input.wanted <= api::kMaxBrokers);
  BrokerChoice choice;
  NodeZones staying = input.brokers;
  for (const int32_t id : input.remove_first) {
    if (std::ssize(staying) > input.wanted) staying.erase(id);
  }
  while (std::ssize(staying) > input.wanted) staying.erase(NextToLeave(input.zones, staying));
  while (std::ssize(staying) < input.wanted) {
    const bool added = AddBrokerToZone(input, /*any_id=*/false, &staying, &choice) ||
                       AddBrokerToZone(input, /*any_id=*/true, &staying, &choice);
    DOHLE_CHECK(added);
  }
  while (input.may_replace) {
    const std::optional<int32_t> misplaced = MisplacedNode(input.zones, staying);
    // A new broker is only misplaced if the IDs have run out.
    if (!misplaced || choice.added.contains(*misplaced)) break;
    if (!AddBrokerToZone(input, /*any_id=*/false, &staying, &choice)) break;
    staying.erase(*misplaced);
  }
  for (const auto& [id, zone] : input.brokers) {
    if (!staying.contains(id)) choice.leaving.push_back(id);
  }
  DOHLE_CHECK(std::ssize(staying) == input.wanted);
  return choice;
}

}  // namespace dohle::reconcile
