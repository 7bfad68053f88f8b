// One process of a consuming application. Like a real consumer, it heartbeats in the background while it
// reads, commits and revokes partitions. Now and then the whole process pauses for longer than its session.
// It must be used on the first executor of its node.
#pragma once

#include <memory>
#include <string>

#include "tests/sim/groups/checkers.h"
#include "tests/sim/groups/membership.h"

namespace dohle::sim::groups {

class Application {
 public:
  // Chooses a protocol at random. `env` and `workload` must outlive this object.
  Application(env::Env& env, GroupWorkload& workload, std::string name, Member::Identity identity);

  // Runs the process until it leaves the group or is killed. If the workload is settling before the process
  // has ended, it runs forever.
  env::Task<void> Run();

  MemberSnapshot Snapshot();
  // Returns whether the process belongs to the group and is not about to end.
  bool joined() { return !ending_ && member_.identity().epoch > 0; }

 private:
  env::Task<void> KeepMembership();
  env::Task<void> Poll();
  env::Task<void> Read(TopicPartition partition, Member::Position position);
  env::Task<void> PauseNowAndThen();

  GroupWorkload& workload_;
  Member member_;
  Client fetcher_;
  const bool consumer_protocol_;
  const std::unique_ptr<Membership> membership_;
  // A stubborn application heartbeats, but it does not revoke until it has lost its partitions once.
  bool stubborn_;
  bool refused_revocation_ = false;
  bool ending_ = false;
  bool heartbeating_ = true;
  MonotonicTime paused_until_;
};

}  // namespace dohle::sim::groups
