// SimBucket is an object store in memory for the deterministic simulation. It outlives the crashes of the nodes, each
// of which has its own client. Everything runs on the thread of the SimWorld.
//
//   SimBucket bucket(world);
//   std::unique_ptr<ObjectStore> store = bucket.NewClient("broker-1");
//   bucket.faults().lost_response = 0.1;
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/time/time.h"
#include "lib/env/sim/sim_world.h"
#include "lib/object_store/object_store.h"

namespace dohle::object_store {

enum class SimOperation { kCreate, kGet, kList, kDelete };

// Describes the outcome of one request.
enum class SimOutcome {
  kSuccess,
  kError,         // The request has no effect, and fails with kUnavailable.
  kLostResponse,  // The request takes effect, but fails with kUnavailable.
  kLate,          // The request times out, and takes effect afterwards.
  kTimeout,       // The request times out, and has no effect.
};

// A change applies to the requests that begin afterwards.
struct SimBucketFaults {
  // The duration of a request. It takes effect at a random moment within that time, even if its node has crashed.
  absl::Duration min_delay = absl::Milliseconds(1);
  absl::Duration max_delay = absl::Milliseconds(30);
  absl::Duration timeout = absl::Seconds(10);
  absl::Duration max_lateness =
      absl::Seconds(30);  // A late request can take effect this long after its timeout.
  // These are probabilities for each request.
  double error = 0;
  double lost_response = 0;
  double late = 0;
  double slow_write = 0;    // Create() succeeds, but takes up to twice `max_lateness`.
  double corrupt_read = 0;  // Get() succeeds, but one bit is flipped.
  double short_read = 0;    // Get() succeeds, but the end is missing.
  double empty_page = 0;    // List() returns no objects, but a token. It must be below 1.
  size_t page_size = 1000;
  Status outage;                      // Unless it is OK, every request fails with this status.
  std::set<std::string> unreachable;  // The names of the clients whose requests time out.
  // If it is set, it is called when a request begins. A result overrides the probabilities and `unreachable`.
  std::function<std::optional<SimOutcome>(SimOperation, const std::string& key)> decide;
  // If it is set, it is called with the arguments of each Get().
  std::function<void(const std::string& key, uint64_t max_bytes)> on_get;
};

// Counts the started requests, including those that failed.
struct SimRequestCounts {
  int64_t total() const { return creates + gets + lists + deletes; }

  int64_t creates = 0;
  int64_t gets = 0;
  int64_t lists = 0;
  int64_t deletes = 0;
  uint64_t downloaded_bytes = 0;
};

class SimBucket {
 public:
  // `world` must outlive the bucket and all calls of its clients.
  explicit SimBucket(env::SimWorld& world);

  // Returns a client, which may be used on any simulated node and may outlive the bucket. Its keys are
  // relative to `prefix`.
  std::unique_ptr<ObjectStore> NewClient(std::string name = "", std::string prefix = "");

  SimBucketFaults& faults() { return state_->faults; }
  SimRequestCounts& counts() { return state_->counts; }
  // Returns the content of the objects by key. A test may change it at any time.
  std::map<std::string, std::string>& objects() { return state_->objects; }

 private:
  class Client;
  // Requests in progress share the state, because they can take effect after their client has been destroyed.
  struct State {
    env::SimWorld& world;
    Xoshiro random;
    SimBucketFaults faults;
    SimRequestCounts counts;
    std::map<std::string, std::string> objects;
  };

  const std::shared_ptr<State> state_;
};

}  // namespace dohle::object_store
