// ConsumerHarness runs one GroupShard with consumer groups (KIP-848) for tests, with a fake clock, fake metadata and
// an in-memory log. Requests and responses are text. Writes are committed immediately, unless the test holds them.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/consumer/testing/fake_consumer_metadata.h"
#include "broker/coordinator/testing/shard_harness.h"

namespace dohle::coordinator {

struct TextCommand;

class ConsumerHarness {
 public:
  explicit ConsumerHarness(const GroupConfig& config = {});

  // Runs one command and returns the resulting writes and responses, one per line. A write is shown as its record
  // types, with "t" for a tombstone. The group is "g" unless `group=` names another one. Lists are written as "a,b",
  // and partitions as "t-0,t-1". Omitted fields of a heartbeat are null, except that `join` fills in the required ones.
  //
  //   join|heartbeat M [epoch= owned= topics= regex= instance= assignor= timeout= version=]
  //   commit M epoch= partitions= [version= transactional=1]     The member "-" is no member.
  //   fetch M epoch=
  //   announce T partitions=N     Announces the growth of a topic.
  //   topic T partitions=N        Creates or grows a topic, or deletes it if N is 0.
  //   settings [session= heartbeat= assignment=]
  //   describe, list [state=], offsets, delete-offset P, delete-group, expire, rebalances
  //   advance ms=N, hold, commit-writes, fail-writes, reload
  std::string Run(std::string_view command);

  // Returns an empty string if a second shard that loads the log has the same groups, and otherwise dumps of both.
  std::string CompareWithReplay();
  // Returns the persistent state of all groups as text.
  std::string Dump() const { return Dump(*shard_); }
  const GroupShard& shard() const { return *shard_; }

 private:
  void RunRequest(const TextCommand& command);
  void RunControl(const TextCommand& command);
  void Heartbeat(const TextCommand& command);
  void Commit(const TextCommand& command);
  void Inspect(const TextCommand& command);
  Call NewCall(const TextCommand& command, int16_t default_version);
  void Apply(Effects effects);
  void CommitHeld();
  std::unique_ptr<GroupShard> Load();
  std::string Dump(const GroupShard& shard) const;
  std::string ShowReply(const Response& response) const;
  std::string ShowPartition(const Uuid& topic, int32_t partition) const;
  // Shows the topics and partitions of a response.
  template <typename Assignment>
  std::string ShowAssignment(const Assignment& assignment) const;

  GroupConfig config_;
  CountingRandom random_;
  FakeConsumerMetadata metadata_;
  std::map<Uuid, std::string> topic_names_;  // Includes deleted topics.
  Instant now_{1'000'000, env::MonotonicTime(0)};
  std::unique_ptr<GroupShard> shard_;
  std::deque<Write> held_;
  bool hold_ = false;
  std::vector<Record> log_;
  std::vector<std::string> senders_;  // Indexed by request ID.
  std::string rebalances_;
  std::string output_;
};

}  // namespace dohle::coordinator
