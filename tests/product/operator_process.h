// The process of the operator in the simulated product, with the options that it has on Kubernetes by default. The
// methods must not be called on an executor.
#pragma once

#include <memory>

#include "operator/resources/options.h"
#include "tests/operator/faulty_client.h"
#include "tests/product/sandbox.h"

namespace dohle {
class Operator;
}

namespace dohle::product {

class OperatorProcess {
 public:
  // Starts the operator. `surroundings` must outlive this object.
  explicit OperatorProcess(const Surroundings& surroundings);
  ~OperatorProcess();

  env::SimNode& node() const { return node_; }
  env::Endpoint metrics() const;
  // Both outlive the restarts of the operator. A change of the options applies to the next start.
  tests::FaultyClient& client() { return client_; }
  resources::Options& options() { return options_; }

  // Makes all requests to the API server, or the given share of them, fail.
  void SetApiFaults(bool outage, double error_share);
  // Stops the operator cleanly, or starts it again.
  void SetWanted(bool wanted);
  // Kills the operator. Unless it is stopped, the next one starts a second later.
  void Kill();

 private:
  void StartIfWanted();
  env::Task<void> StopCleanly(int run);

  const Surroundings& surroundings_;
  env::SimNode& node_;
  tests::FaultyClient client_;
  resources::Options options_;
  std::unique_ptr<Operator> operator_;
  bool wanted_ = true;
  bool stopping_ = false;
  int runs_ = 0;
};

}  // namespace dohle::product
