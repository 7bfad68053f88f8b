// Duplicates requests between simulated brokers. The duplicate is delayed, so it can arrive after newer
// requests or after its sender has died.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "tests/sim/cluster.h"

namespace dohle::sim {

class RequestDuplicator {
 public:
  // Observes the network of `world`, which must outlive this object and the last delayed message.
  RequestDuplicator(env::SimWorld& world, const Cluster& cluster);
  ~RequestDuplicator();
  // Sets the probability that a request is duplicated.
  void set_chance(double chance) { chance_ = chance; }

 private:
  void See(uint64_t connection, const env::Endpoint& from, const env::Endpoint& to, std::string_view bytes);
  void Repeat(const env::Endpoint& from, const env::Endpoint& to, std::string frame);

  env::SimWorld& world_;
  std::set<std::string> hosts_;
  double chance_ = 0;
  std::map<uint64_t, std::string> begun_;  // The incomplete request of each connection.
};

}  // namespace dohle::sim
