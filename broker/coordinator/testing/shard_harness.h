// ShardHarness runs one GroupShard for tests, with a fake clock, deterministic random numbers and an
// in-memory log. Requests and responses are text. Writes are committed immediately, unless the test holds
// them in order to commit or fail them later.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/consumer/testing/fake_consumer_metadata.h"
#include "broker/coordinator/group_shard.h"
#include "lib/env/random.h"

namespace dohle::coordinator {

// Returns consecutive numbers, so that member IDs are predictable.
class CountingRandom : public env::Random {
 public:
  uint64_t Next() override { return ++count_; }

 private:
  uint64_t count_ = 0;
};

class ShardHarness {
 public:
  explicit ShardHarness(const GroupConfig& with_config);

  // Runs one command and returns the resulting records and responses, one per line. The commands join, sync,
  // heartbeat, leave, commit, fetch, delete-offsets, delete-groups, describe, list, expire and delete-topic
  // take arguments of the form key=value. So does consume, which sends a ConsumerGroupHeartbeat. Consumer groups
  // see the topic t1 with four partitions and t2 with two. The other commands are:
  //
  //   topic name=T partitions=N   Changes the size of one of these topics.
  //   advance ms=N         Advances the clock.
  //   hold                 Holds all further writes.
  //   commit-writes        Commits the held writes and stops holding.
  //   fail-writes code=N   Fails the held writes with this error code and stops holding.
  //   reload               Replaces the shard with one that is loaded from the log.
  //   state                Prints the durable state.
  std::string Run(std::string_view command);

  // Loads the log into a second shard. Returns an empty string if its state matches that of the running
  // shard, and otherwise a dump of both.
  std::string CompareWithReplay(bool offsets_only = false);

  GroupShard& shard() { return *shard_; }
  // A committed record with its offset.
  struct Logged {
    int64_t offset;
    Record record;
  };
  const std::vector<Logged>& log() const { return log_; }
  void AppendToLog(Record record) { log_.push_back({static_cast<int64_t>(log_.size()), std::move(record)}); }
  void tolerate_unreadable_records() { tolerates_unreadable_records_ = true; }
  size_t waiting() const { return names_.size(); }
  bool settled() const { return held_.empty(); }

 private:
  using Arguments = std::map<std::string, std::string, std::less<>>;

  void Dispatch(std::string_view name, const Arguments& arguments);
  void Join(const Arguments& arguments);
  void Sync(const Arguments& arguments);
  void Heartbeat(const Arguments& arguments);
  void Leave(const Arguments& arguments);
  void Consume(const Arguments& arguments);
  void CommitOffsets(const Arguments& arguments);
  void Fetch(const Arguments& arguments);
  void DeleteOffsets(const Arguments& arguments);
  void Describe(const Arguments& arguments);
  void List(const Arguments& arguments);
  void Advance(int64_t ms);
  void Reload();

  Call NewCall(const Arguments& arguments, std::string_view kind);
  void Apply(Effects effects);
  void CommitHeld();
  void FailHeld(kafka::ErrorCode error);
  void Print(const Write& write);
  void Print(const Reply& reply);
  void Line(std::string text);
  std::unique_ptr<GroupShard> Load();

  GroupConfig config_;
  CountingRandom random_;
  FakeConsumerMetadata metadata_;
  Instant now_{1'000'000, env::MonotonicTime(0)};
  std::unique_ptr<GroupShard> shard_;
  std::deque<Write> held_;
  bool hold_ = false;
  bool tolerates_unreadable_records_ = false;
  std::vector<Logged> log_;
  RequestId last_request_ = 0;
  std::map<RequestId, std::string> names_;
  std::string client_;
  std::string output_;
};

}  // namespace dohle::coordinator
