// Duplicates requests between simulated brokers. The duplicate is delayed, so it can arrive after newer
// requests or after its sender has died.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/kafka/messages/api_keys.h"
#include "tests/sim/cluster.h"

namespace dohle::sim {

class RequestDuplicator {
 public:
  // Observes the network of `world`, which must outlive this object and the last delayed message. It
  // duplicates the requests of replication and of the quorum, and those in `further_requests`.
  RequestDuplicator(env::SimWorld& world, const Cluster& cluster,
                    std::vector<kafka::ApiKey> further_requests = {});
  ~RequestDuplicator();
  // Sets the probability that a request is duplicated.
  void set_chance(double chance) { chance_ = chance; }

 private:
  void See(uint64_t connection, const env::Endpoint& from, const env::Endpoint& to, std::string_view bytes);
  void Repeat(const env::Endpoint& from, const env::Endpoint& to, std::string frame);

  env::SimWorld& world_;
  std::vector<kafka::ApiKey> repeated_;
  std::set<std::string> hosts_;
  double chance_ = 0;
  std::map<uint64_t, std::string> begun_;  // The incomplete request of each connection.
};

}  // namespace dohle::sim
