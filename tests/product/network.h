// The network inside of the simulated Kubernetes: its DNS, its Services, and the faults between its hosts. As on
// Kubernetes, a new Pod has a new address, and the address of a removed Pod does not respond.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "lib/object_store/sim/sim_bucket.h"
#include "tests/product/api_server.h"
#include "tests/product/service_routes.h"

namespace dohle::product {

class Network {
 public:
  struct Host {
    std::string address;    // The name of the SimNode.
    std::string name;       // The name of the Pod, of the client, or "operator".
    std::string node = {};  // Only a Pod has a Node.
  };
  // `one` and `other` are names of hosts, Clusters or Nodes, or "bucket". An empty `other` stands for all remaining
  // hosts.
  struct Cut {
    std::string one, other;
  };

  Network(env::SimWorld& sim, ApiServer& api, object_store::SimBucket& bucket);
  ~Network();

  // Only the hosts that were added are subject to faults.
  void AddHost(Host host);
  void RemoveHost(const std::string& address);
  // Returns whether a fault may name `name`.
  bool Knows(const std::string& name) const;

  // Returns an environment for the current incarnation of `node` that resolves names, and uses `files` unless that is
  // null. It lives as long as this object.
  env::Env& NewEnv(env::SimNode& node, std::unique_ptr<env::FileSystem> files = nullptr);
  // Returns the name of the host that is running now, or an empty string.
  std::string CurrentHost() const;

  // Both replace the previous faults of their kind, and also apply to hosts that are added later.
  void SetCuts(std::vector<Cut> cuts);
  void SetLosses(std::map<std::string, double> share_by_name);

  ServiceRoutes& routes() { return routes_; }

  // Receives a line for the history when a client's request times out because of an earlier power cut.
  std::function<void(const std::string&)> note;

 private:
  struct Environment;

  bool IsCut(const Host& from, const Host& to) const;
  void ApplyFaults();

  env::SimWorld& sim_;
  const ApiServer& api_;
  object_store::SimBucket& bucket_;
  ServiceRoutes routes_;
  std::vector<Host> hosts_;
  std::vector<std::unique_ptr<Environment>> environments_;
  std::map<const env::Executor*, std::string> names_;
  std::vector<Cut> cuts_;
  std::map<std::string, double> losses_;
  std::set<std::pair<std::string, std::string>> cut_routes_;
};

}  // namespace dohle::product
