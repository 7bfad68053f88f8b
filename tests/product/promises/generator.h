// Draws the text of a scenario from a seed. The function is pure.
//
// A scenario begins with a Cluster and its Topics, which combine the features at random, and with clients for each
// topic. It continues with a few episodes of edits, mistakes, changes of the load, restarts of the operator and faults.
// After each episode, the administrator recovers the Cluster. A part of the seeds has no fault. Some faults follow an
// effect of the previous edit instead of the clock. A "swarm" seed repeats a few kinds of action, which makes their
// combinations more frequent. A "short" seed has one dense episode, and also draws uncommon edits and faults, such as
// those of a second volume.
#pragma once

#include <cstdint>
#include <set>
#include <string>

namespace dohle::product::promises {

struct DrawnScenario {
  std::string text;
  // The names of the features, edits and mistakes in the text. The run itself reports which faults have taken effect.
  std::set<std::string> features;
};

// The features that have their own random numbers. A seed draws the rest of its scenario alike with and without them.
struct Extras {
  bool key_order = true;        // Its feature is "key-order".
  bool accidents = true;        // Its features are "damage-journal" and "delete-cluster".
  bool zones = true;            // Its feature is "zones".
  bool link = true;             // Its feature is "link".
  bool dead_letters = true;     // Its features are "dead-letters" and "dead-copies".
  bool paced_writes = true;     // Its features are "paced-writes" and "busy-partitions".
  bool platform = true;         // It has one feature for each behaviour of Kubernetes that it draws.
  bool sequences = true;        // Its features are "sequence" and "aborted-offsets".
  bool first_tier = true;       // Its feature is "first-tier". Such a seed skips the damage beyond that tier.
  bool short_scenarios = true;  // Its feature is "short". Unlike the others, it replaces the whole scenario.
};

DrawnScenario DrawScenario(uint64_t seed, Extras extras = {});

}  // namespace dohle::product::promises
