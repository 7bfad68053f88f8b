// The commands and checks with which scenarios follow the operator's decisions about the Cluster "main". README.md
// lists them. Each function is an Extension.
#pragma once

#include <fmt/format.h>

#include <set>
#include <string>

#include "lib/base/ids.h"
#include "tests/product/script.h"

namespace dohle::product {

// Adds the commands that repeat, choose and time other steps, and that keep a check in force.
void AddLoopCommands(Script& script);
// Adds the commands and checks for Pods, claims, events and the operator's requests.
void AddKubernetesCommands(Script& script);
// Adds the commands that remove, drain and uncordon Nodes, and the check `hosts`.
void AddNodeCommands(Script& script);
// Adds the commands and checks for topics, replicas, voters and settings, and the Guard.
void AddKafkaCommands(Script& script);
// Adds the check `brokers-by-zone`, and the command `guard-zones`, which enforces these rules from then on:
//
// - While the Cluster lists zones, a partition never ends up in fewer zones unless its number of replicas changes.
//   A partition that has spread over more zones than were listed at that time may give up the additional ones.
// - While a listed zone is down, the autoscaler removes no broker, and only a replacement of volumes begins to move a
//   replica.
// - The rack of a broker is the zone of its Node.
// - The status is right about the loss of each zone, unless it calls that unknown.
void AddZoneCommands(Script& script);
// Adds mutating and validating admission, and enforces ResourceQuotas. From the first policy or quota on, a scenario fails
// if a Pod is created more than three times with the same settings, or a claim more than twice, although no request, no
// fault and no change of a policy has occurred in between.
void AddAdmissionCommands(Script& script);

// Returns a list such as "0,1,2", or "none".
inline std::string IdList(const std::set<NodeId>& ids) {
  std::string text;
  for (const NodeId id : ids) text += fmt::format("{}{}", text.empty() ? "" : ",", id.value());
  return text.empty() ? "none" : text;
}

}  // namespace dohle::product
