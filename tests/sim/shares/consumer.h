// One process of a simulated share consumer. It sends heartbeats, looks up the leaders, and runs one session for
// each broker. While the workload misbehaves, it stalls, closes connections and changes its subscription. It must be
// used on the first executor of its node.
#pragma once

#include <cstdint>
#include <deque>
#include <set>
#include <string>

#include "tests/sim/shares/session.h"

namespace dohle::sim::shares {

class ShareConsumer {
 public:
  // `env` and `workload` must outlive this object. `name` is also the member id, and must be unique.
  ShareConsumer(env::Env& env, ShareWorkload& workload, std::string name);

  // Consumes for a random time, and then leaves the group or is killed. It does not return while the workload
  // behaves.
  env::Task<void> Run();
  // Makes Run() end soon.
  void Close() { closed_ = true; }

 private:
  // Starts a task that Run() waits for before it returns.
  void Start(env::Task<void> task);
  env::Task<void> RunAndCount(env::Task<void> task);
  void Misbehave();
  env::Task<void> KeepMembership();
  // Returns the time until the next heartbeat is due.
  env::Task<absl::Duration> Heartbeat(bool leave);
  env::Task<void> KeepLeaders();
  env::Task<void> LookUpLeaders();

  env::Env& env_;
  ShareWorkload& workload_;
  MemberState member_;
  Client client_;
  std::deque<Session> sessions_;
  int running_tasks_ = 0;
  bool closed_ = false;
  int32_t member_epoch_ = 0;
  std::set<std::string> subscription_;
  bool subscription_sent_ = false;
  MonotonicTime frozen_until_;  // The consumer sends no heartbeats before this time.
};

}  // namespace dohle::sim::shares
