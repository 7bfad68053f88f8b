// Cuts the power of all nodes right after the first delivery to a share group that starts at the end of the log.

#include <gtest/gtest.h>

#include "lib/kafka/messages/share_fetch_request.h"
#include "lib/kafka/messages/share_fetch_response.h"
#include "lib/kafka/messages/share_group_heartbeat_request.h"
#include "lib/kafka/messages/share_group_heartbeat_response.h"
#include "tests/sim/directed_run.h"
#include "tests/support/test_scale.h"

namespace dohle::sim {
namespace {

// Joins the group, and succeeds if the member has an assignment.
env::Task<Status> JoinShareGroup(DirectedRun* run) {
  const RequestTarget coordinator = RequestTarget::CoordinatorOf("workers");
  kafka::ShareGroupHeartbeatRequest request;
  request.group_id = "workers";
  request.member_id = "member";
  request.subscribed_topic_names.emplace();
  request.subscribed_topic_names->push_back(kafka::Text::Copy(run->partition.topic));
  const auto response =
      co_await run->client.Call<kafka::ShareGroupHeartbeatResponse>(coordinator, std::move(request), 1);
  run->client.Forget(coordinator);
  if (!response.ok()) co_return response.status();
  const auto& assignment = response->message.assignment;
  if (assignment && !assignment->topic_partitions.empty()) co_return OkStatus();
  co_return UnavailableError("The member has no assignment. The error is {}.", response->message.error_code);
}

// Writes a record, and then fetches in a new session. Sets `first` to the first offset that is delivered.
env::Task<Status> WriteAndAcquire(DirectedRun* run, int64_t* first) {
  DOHLE_CO_RETURN_IF_ERROR(co_await run->Write());
  kafka::ShareFetchRequest request;
  request.group_id = kafka::Text("workers");
  request.member_id = kafka::Text("member");
  request.max_wait_ms = 500;
  request.min_bytes = 1;
  request.max_records = request.batch_size = 100;
  auto& topic = request.topics.emplace_back();
  topic.topic_id = run->topic_id;
  topic.partitions.emplace_back().partition_index = 0;
  const RequestTarget leader = RequestTarget::LeaderOf(run->partition);
  const auto response = co_await run->client.Call<kafka::ShareFetchResponse>(leader, std::move(request), 1);
  if (!response.ok()) co_return response.status();
  for (const auto& fetched : response->message.responses) {
    if (fetched.partitions.at(0).acquired_records.empty()) continue;
    *first = fetched.partitions[0].acquired_records[0].first_offset;
    co_return OkStatus();
  }
  co_return UnavailableError("No record was delivered. The error is {}.", response->message.error_code);
}

TEST(ShareStartTest, APowerCutDoesNotApplyTheResetAgain) {
  for (const uint64_t seed : Seeds(4, 100)) {
    SCOPED_TRACE("DOHLE_SEED=" + std::to_string(seed));
    DirectedRun run(seed);
    ASSERT_EQ(run.Start(), OkStatus());
    int64_t before = -1, after = -1;
    ASSERT_EQ(run.Retry([&] { return JoinShareGroup(&run); }), OkStatus());
    ASSERT_EQ(run.Retry([&] { return WriteAndAcquire(&run, &before); }), OkStatus());
    EXPECT_GT(before, 0);

    for (size_t i = 0; i < 3; ++i) run.cluster.Crash(i, env::SimNode::CrashKind::kPower);
    for (size_t i = 0; i < 3; ++i) run.cluster.Start(i);
    ASSERT_EQ(run.AwaitInSync(), OkStatus());
    ASSERT_EQ(run.Retry([&] { return JoinShareGroup(&run); }), OkStatus());
    ASSERT_EQ(run.Retry([&] { return WriteAndAcquire(&run, &after); }), OkStatus());
    EXPECT_EQ(after, before);
  }
}

}  // namespace
}  // namespace dohle::sim
