// ShareHarness runs a GroupCoordinator with one shard in the simulator, with fake metadata, a fake log and a fake
// persister, for the tests of share groups (KIP-932). Requests and responses are text. A write takes one millisecond,
// and 20 milliseconds pass after each command, so that the work in the background can finish.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "broker/coordinator/consumer/testing/fake_consumer_metadata.h"
#include "broker/coordinator/group_coordinator.h"
#include "broker/coordinator/runtime/testing/fake_partition_log.h"
#include "broker/share/persister/testing/fake_share_persister.h"
#include "lib/env/sim/run_in_world.h"

namespace dohle::coordinator {

struct TextCommand;

class ShareHarness {
 public:
  explicit ShareHarness(GroupConfig config);
  ~ShareHarness();

  // Runs one command, and returns its response and then the record types of each batch that was written. The group is
  // "g" unless `group=` names another one. Lists are written as "a,b", and partitions as "t-0".
  //
  //   heartbeat M [epoch= topics=]    The member "-" has an empty ID.
  //   alter|import [t-0=OFFSET ...], delete-offsets topics= [forbid=], offsets [partitions= forbid=], delete-group
  //   describe, commit, fetch, announce T partitions=N
  //   topic T partitions=N [restoring=1]     Creates or grows a topic, or deletes it if N is 0.
  //   progress P start= [finished=]          Stores progress as a partition's leader does.
  //   lose P                                 Removes a state, as a power failure can.
  //   states                                 Shows the persister's states.
  //   persister [skip=N] [error=1] [effect=1] [delay=MS]   Sets the outcome of the call after the next N ones.
  //   mirror T, promote T                    Makes a topic a mirror, or writable again.
  //   copy T from=OFFSETS [end= metadata= share=1]   Imports offsets by index. "?" is unknown, and -1 is none.
  //        [remove=1 grown=1]                Sets MirrorOffsets::may_remove and MirrorOffsets::has_grown.
  //   gate [hold=]                           Sets the topics that the ImportGate holds. Its distinct calls are shown.
  //   position [T] [partitions= version=]    Fetches committed offsets, and `commit [offset=]` sets that of t-0.
  //   advance ms=N, fail-writes, commit-writes, reload
  std::string Run(std::string_view command);
  // Returns an empty string if the groups are the same after a reload, and otherwise dumps of both states.
  std::string CompareWithReplay();

 private:
  template <typename R>
  R Do(env::Task<R> task) {
    return env::RunInWorld(world_, *node_.env().executors[0], std::move(task)).value();
  }
  std::string Dispatch(const TextCommand& command);
  std::string Heartbeat(const TextCommand& command);
  std::string Alter(const TextCommand& command);
  std::string DeleteOffsets(const TextCommand& command);
  std::string DescribeOffsets(const TextCommand& command);
  std::string Describe(const TextCommand& command);
  std::string Commit(const TextCommand& command);
  std::string Copy(const TextCommand& command);
  std::string Position(const TextCommand& command);
  void Control(const TextCommand& command);
  std::string NewBatches();
  std::string Dump();
  template <typename Assignment>
  std::string ShowAssignment(const Assignment& assignment) const;

  FakePartitionLog log_;
  FakeConsumerMetadata metadata_;
  std::map<Uuid, std::string> topic_names_;  // Includes deleted topics.
  share::FakeSharePersister persister_;
  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("a", 1);
  std::unique_ptr<GroupCoordinator> coordinator_;
  int32_t leader_epoch_ = 0;
  size_t shown_bytes_ = 0;
  std::vector<std::string> held_;
  std::string gate_calls_;
};

}  // namespace dohle::coordinator
