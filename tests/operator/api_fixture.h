// The base fixture for tests of the operator's components. It provides a simulated node, an in-memory API
// server, a client that injects faults, and a log of the recorded events. Everything runs on one executor in
// simulated time.
#pragma once

#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "lib/env/sim/sim_world.h"
#include "operator/local/api_store.h"
#include "tests/operator/event_log.h"
#include "tests/operator/faulty_client.h"

namespace dohle::tests {

// All namespaced objects are in the namespace "ns".
class ApiFixture {
 protected:
  explicit ApiFixture(uint64_t seed);
  ~ApiFixture();
  // Destroys all running coroutines. A fixture must call this in its destructor if the coroutines use its
  // members.
  void Crash();

  void Do(env::Task<void> task) { env::Spawn(executor_, std::move(task)); }
  // These methods apply and patch an object. They bypass the fault injection and fail the test on an error.
  env::Task<void> Apply(k8s::Resource resource, k8s::Json object, std::string field_manager = "kubectl");
  env::Task<void> Patch(k8s::Resource resource, std::string name, k8s::Json patch);
  // Returns the object, or null if it does not exist. It bypasses the fault injection and advances the time
  // by one millisecond.
  k8s::Json Get(const k8s::Resource& resource, const std::string& name);

  env::SimWorld world_;
  env::SimNode& node_;
  env::Executor& executor_;
  std::unique_ptr<local::ApiStore> store_;
  std::unique_ptr<FaultyClient> faulty_;
  EventLog events_;

 private:
  env::Task<void> Read(k8s::Resource resource, std::string name, k8s::Json* out);
};

}  // namespace dohle::tests
