// Runs models of Kafka Streams threads against a shard. The tests in tests/conformance/wire compare the responses and
// the errors with those of Apache Kafka.
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "broker/coordinator/testing/shard_harness.h"
#include "lib/base/xoshiro.h"
#include "tests/support/test_scale.h"

namespace dohle::coordinator {
namespace {

class StreamsGroupTest : public testing::Test {
 protected:
  using Request = kafka::StreamsGroupHeartbeatRequest;
  struct Thread {
    std::string process;
    int32_t epoch = kJoinEpoch;
    StreamsTasks tasks;
    // Like Kafka Streams, a thread lists its tasks only if they have changed or if its last request has failed.
    std::optional<StreamsTasks> reported;
    std::optional<std::string> instance_id;
  };

  StreamsGroupTest() {
    metadata_.SetSettings({.num_standby_replicas = 1});
    for (const char* topic : {"input", "shuffled", "changelog"}) metadata_.SetTopic(topic, 4);
    Reload();
  }

  // Subtopology 0 is stateless, and writes to the topic that the stateful subtopology 1 reads.
  static Request::Topology WordCount() {
    Request::Subtopology split{.subtopology_id = "0", .source_topics = {"input"}};
    split.repartition_sink_topics = {"shuffled"};
    Request::Subtopology count{.subtopology_id = "1", .state_changelog_topics = {{"changelog"}}};
    count.repartition_source_topics = {{"shuffled", 4}};
    return {0, {split, count}};
  }

  // Commits all writes, and returns the last response.
  std::optional<Response> Apply(Effects effects) {
    std::optional<Response> response;
    for (Reply& reply : effects.replies) response = std::move(reply.response);
    for (const Write& write : effects.writes) {
      const Offset base_offset(std::ssize(log_));
      log_.insert(log_.end(), write.records.begin(), write.records.end());
      if (auto held = Apply(shard_->OnWritten(write.position, base_offset, now_))) response = std::move(held);
    }
    return response;
  }

  void Reload() {
    shard_.emplace(config_, ids_, &metadata_, nullptr, &metadata_);
    shard_->StartLoading(now_);
    int64_t offset = 0;
    for (const Record& record : log_)
      EXPECT_EQ(shard_->Replay(Offset(offset++), kNoProducerId, record.key, record.value), OkStatus());
    EXPECT_TRUE(shard_->OnLoaded(now_).writes.empty()) << "The log needed a repair.";
  }

  void Advance(int64_t ms) {
    now_ = {now_.wall_ms + ms, now_.monotonic + absl::Milliseconds(ms)};
    while (shard_->NextDeadline() <= now_.monotonic) Apply(shard_->Advance(now_));
  }

  kafka::StreamsGroupHeartbeatResponse Send(const std::string& id, const Thread& thread, bool write_fails) {
    Request request{.group_id = "app", .member_id = Own(id), .member_epoch = thread.epoch};
    request.instance_id = OwnOptional(thread.instance_id);
    if (thread.reported != thread.tasks) {
      request.task_offsets.emplace();
      for (const StreamsTask& task : thread.tasks)
        request.task_offsets->push_back({Own(task.subtopology), task.partition, 1});
      for (const TaskRole role : kTaskRoles) TasksInRole(request, role).emplace();
      for (const StreamsTask& task : thread.tasks) ListTask(task, *TasksInRole(request, task.role));
    }
    if (thread.epoch == kJoinEpoch) {
      request.rebalance_timeout_ms = 300'000;
      request.process_id = Own(thread.process);
      request.topology = WordCount();
    }
    ParsedStreamsHeartbeat parsed;
    EXPECT_FALSE(ParseStreamsHeartbeat(request, metadata_, &parsed));
    Effects effects = shard_->StreamsHeartbeat({++requests_, 0, "client", "/10.0.0.1"}, parsed, now_);
    if (write_fails && !effects.writes.empty())
      effects = shard_->OnWriteFailed(ErrorCode::kNotEnoughReplicas, now_);
    return std::get<kafka::StreamsGroupHeartbeatResponse>(Apply(std::move(effects)).value());
  }

  void Heartbeat(const std::string& id, Thread& thread, bool with_faults) {
    const auto response = Send(id, thread, with_faults && Below(10) == 0);
    thread.reported.reset();
    if (with_faults && Below(10) == 0) return;  // The response is lost.
    const auto error = static_cast<ErrorCode>(response.error_code);
    // After these errors, the Java client finds its coordinator again and sends all fields.
    if (error == ErrorCode::kCoordinatorNotAvailable || error == ErrorCode::kNotCoordinator) return;
    if (error == ErrorCode::kFencedMemberEpoch) {
      thread = {.process = thread.process, .instance_id = thread.instance_id};
      return;
    }
    ASSERT_EQ(error, ErrorCode::kNone);
    thread.epoch = response.member_epoch;
    thread.reported = thread.tasks;
    if (!response.active_tasks) return;
    thread.tasks.clear();
    for (const TaskRole role : kTaskRoles) AppendTasks(role, *TasksInRole(response, role), thread.tasks);
    SortDistinct(thread.tasks);
  }

  // Returns the number of active tasks.
  size_t CheckOwners() const {
    std::set<StreamsTask> active;
    std::set<std::tuple<std::string, std::string, int32_t>> directories;
    for (const auto& [id, thread] : threads_) {
      for (const StreamsTask& task : thread.tasks) {
        EXPECT_TRUE(task.role != TaskRole::kActive || active.insert(task).second) << "A task has two owners.";
        EXPECT_TRUE(directories.emplace(thread.process, task.subtopology, task.partition).second)
            << "Two threads use one state directory.";
      }
    }
    return active.size();
  }

  void Round(bool with_faults) {
    Advance(1000);
    for (auto& [id, thread] : threads_) {
      Heartbeat(id, thread, with_faults);
      CheckOwners();
    }
  }

  size_t Below(size_t bound) { return random_.Below(bound); }

  Xoshiro random_{0};
  GroupConfig config_;
  CountingRandom ids_;
  FakeConsumerMetadata metadata_;
  Instant now_{1'000'000, env::MonotonicTime(0)};
  std::vector<Record> log_;
  std::optional<GroupShard> shard_;
  RequestId requests_ = 0;
  std::map<std::string, Thread> threads_;
};

// Deletes the source topic after a given number of lookups, as another thread could.
class VanishingSourceTopic final : public TopicLookup {
 public:
  VanishingSourceTopic(FakeConsumerMetadata& metadata, int lookups)
      : metadata_(metadata), lookups_(lookups) {}

  std::optional<Topic> Find(std::string_view name) const override {
    if (lookups_-- == 0) metadata_.SetTopic("input", 0);
    return metadata_.Find(name);
  }
  std::optional<std::string> NameOf(const Uuid& id) const override { return metadata_.NameOf(id); }
  std::shared_ptr<const TopicLookup> Pin() const override { return metadata_.Topics(); }

 private:
  FakeConsumerMetadata& metadata_;
  mutable int lookups_;
};

TEST_F(StreamsGroupTest, ASourceTopicMayBeDeletedWhileAJoinIsChecked) {
  Request request{.group_id = "app", .member_id = "thread", .member_epoch = kJoinEpoch};
  for (const TaskRole role : kTaskRoles) TasksInRole(request, role).emplace();
  request.rebalance_timeout_ms = 300'000;
  request.topology = WordCount();
  for (int lookups = 0; lookups < 10; ++lookups) {
    metadata_.SetTopic("input", 4);
    ParsedStreamsHeartbeat parsed;
    EXPECT_FALSE(ParseStreamsHeartbeat(request, VanishingSourceTopic(metadata_, lookups), &parsed));
  }
}

TEST_F(StreamsGroupTest, ANewCoordinatorRepeatsAnAssignmentUntilItArrives) {
  threads_["first"].process = "0";
  for (int step = 0; step < 5; ++step) Round(/*with_faults=*/false);
  ASSERT_EQ(CheckOwners(), 8);
  threads_["second"].process = "1";
  Heartbeat("second", threads_["second"], /*with_faults=*/false);
  Advance(1000);

  // Both coordinators revoke tasks from the first thread, and both responses are lost.
  ASSERT_TRUE(Send("first", threads_["first"], /*write_fails=*/false).active_tasks);
  threads_["first"].reported.reset();
  Reload();
  ASSERT_TRUE(Send("first", threads_["first"], /*write_fails=*/false).active_tasks);

  for (int step = 0; step < 5; ++step) Round(/*with_faults=*/false);
  EXPECT_EQ(shard_->DescribeStreamsGroup("app").group_state.view(), "Stable");
  EXPECT_EQ(CheckOwners(), 8);
}

TEST_F(StreamsGroupTest, TasksArriveAfterALostResponseAndAFailedWrite) {
  threads_["first"].process = "0";
  for (int step = 0; step < 5; ++step) Round(/*with_faults=*/false);
  Thread& second = threads_["second"] = {.process = "1"};
  Heartbeat("second", second, /*with_faults=*/false);
  Advance(1000);
  for (int step = 0; step < 2; ++step) Heartbeat("first", threads_["first"], /*with_faults=*/false);
  ASSERT_TRUE(Send("second", second, /*write_fails=*/false).active_tasks);
  second.reported.reset();

  // The next coordinator first fails to store the thread's new epoch, and the thread gets no further task.
  Reload();
  metadata_.SetSettings({.num_standby_replicas = 2});
  Advance(1000);
  Heartbeat("first", threads_["first"], /*with_faults=*/false);
  ASSERT_NE(Send("second", second, /*write_fails=*/true).error_code, 0);

  for (int step = 0; step < 5; ++step) Round(/*with_faults=*/false);
  EXPECT_EQ(CheckOwners(), 8);
}

class RandomStreamsGroupTest : public StreamsGroupTest, public testing::WithParamInterface<uint64_t> {
 protected:
  RandomStreamsGroupTest() { random_ = Xoshiro(GetParam()); }
};

TEST_P(RandomStreamsGroupTest, NoTaskHasTwoOwnersAndTheGroupConvergesAfterFaults) {
  int32_t input_partitions = 4;
  for (int step = 0; step < 150 && !HasFailure(); ++step) {
    const size_t choice = Below(20);
    if (choice < 3 || threads_.empty()) {
      Thread& added = threads_["m" + std::to_string(step)];
      added.process = std::to_string(Below(3));
      if (Below(2) == 0) added.instance_id = "pod" + std::to_string(step);
    } else if (choice < 5) {
      // The thread either leaves or crashes.
      const auto thread = std::next(threads_.begin(), static_cast<int64_t>(Below(threads_.size())));
      if (choice == 3) Send(thread->first, {.epoch = kLeaveEpoch}, /*write_fails=*/false);
      threads_.erase(thread);
    } else if (choice == 5) {
      Reload();
    } else if (choice == 6) {
      metadata_.SetTopic("input", ++input_partitions);
    } else if (const auto first = threads_.begin(); choice == 7 && first->second.instance_id) {
      // A static thread restarts with a new member ID.
      Thread next{.process = first->second.process, .instance_id = first->second.instance_id};
      Send(first->first, {.epoch = kStaticLeaveEpoch, .instance_id = next.instance_id},
           /*write_fails=*/false);
      threads_.erase(first);
      threads_["m" + std::to_string(step)] = std::move(next);
    }
    Round(/*with_faults=*/true);
  }
  threads_["last"].process = "0";
  for (int step = 0; step < 60; ++step) Round(/*with_faults=*/false);
  EXPECT_EQ(CheckOwners(), input_partitions + 4);
  auto described = shard_->DescribeStreamsGroup("app");
  for (auto& member : described.members) member.task_offsets.clear();  // They are not in the log.
  EXPECT_EQ(described.group_state.view(), "Stable");
  EXPECT_EQ(described.members.size(), threads_.size());
  const size_t records = log_.size();
  Reload();
  Round(/*with_faults=*/false);
  EXPECT_EQ(log_.size(), records) << "A new coordinator has changed a stable group.";
  EXPECT_TRUE(shard_->DescribeStreamsGroup("app") == described);
}

INSTANTIATE_TEST_SUITE_P(Seed, RandomStreamsGroupTest, testing::ValuesIn(Seeds(20, 2000)),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace dohle::coordinator
