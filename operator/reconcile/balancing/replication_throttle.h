// How fast replicas may be copied (KIP-73), so that clients don't notice: a rate that holds for all brokers,
// and the topics that it is for, as long as they are being copied. Pure.
//
// The rates are the brokers' dynamic defaults, so that one of them that is away leaves nothing behind; who
// set them is known from what the operator remembers of those (cluster/live_config_plan.h). Of a topic all
// replicas are throttled (`*`): lists of replicas are those of others, and left alone.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "operator/reconcile/kafka/kafka_action.h"
#include "operator/reconcile/kafka/topology.h"

namespace dohle::reconcile {

// All rates apply to one broker.
struct ThrottleGoals {
  // The throttle that the spec requests. If it is 0, the throttle is derived from the rates below.
  int64_t bytes_per_second = 0;
  // The capacity of a broker's network in each direction. If it is 0, no throttle is derived.
  int64_t broker_bytes_per_second = 0;
  // The traffic of the busiest broker without the copies. It is 0 if the cluster is idle or unmeasured.
  double busiest_bytes_per_second = 0;
  // The rate at which producers add to the partitions that are being copied. It is 0 if unmeasured.
  double copied_bytes_per_second = 0;
  // The throttle that is in effect, or 0 if there is none.
  int64_t set_bytes_per_second = 0;
};

// Bytes a second for each broker, in and out; 0: no throttle. What is to spare: four fifths of what the
// network has beside the load of the busiest broker. But a fifth of that load at least, as a network may take
// more than it is said to and new brokers relieve a full one only once they have their replicas; and twice
// what clients add meanwhile, as a copy that gets less than that is never done. It changes by a fourth at
// least, as loads go up and down all the time.
int64_t ThrottleRate(const ThrottleGoals& goals);

// Returns the bytes per second that the busiest broker receives or sends, whichever is more. This covers
// clients and the replication to existing replicas, but not the replicas that are being added. It uses the
// recent traffic.
double BusiestBroker(const Topology& topology);

// Returns the bytes per second that producers add to the replicas that are being copied, for the broker that
// receives or sends most of them. It uses the recent traffic.
double BusiestCopier(const Topology& topology);

// The dynamic defaults of brokers for a rate; none for 0.
std::map<std::string, std::string> ThrottleConfigs(int64_t bytes_per_second);
// The rate of such defaults; 0: none is set. What isn't a number is some rate of others.
int64_t ThrottleOf(const std::map<std::string, std::string>& configs);

// Whether replicas are being copied to brokers that didn't have them, whoever asked for it; of which topics.
bool Copies(const Topology& topology);
std::set<std::string> CopiedTopics(const Topology& topology);

// Topics of which replicas that had been there before are copied anew: a broker that serves lacks more than
// half of what it should hold, as its disk was lost; once they are throttled, until they are in sync. Who was
// only away for a while catches up unthrottled: at less than what clients bring it never would.
std::set<std::string> RefilledTopics(const Topology& topology);

// What makes `copied` the topics that are throttled, as far as they are there. Nothing as long as it isn't
// known what is set (Topology::throttled_topics).
AlterConfigs ThrottleTopics(const Topology& topology, const std::set<std::string>& copied);

}  // namespace dohle::reconcile
