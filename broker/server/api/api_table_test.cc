#include "broker/server/api/api_table.h"

#include <gtest/gtest.h>

#include <string>

#include "lib/env/sim/run_in_world.h"
#include "lib/kafka/messages/create_partitions_request.h"
#include "lib/kafka/messages/create_partitions_response.h"
#include "lib/kafka/messages/request_header.h"

namespace dohle::server {
namespace {

using kafka::CreatePartitionsRequest;
using kafka::CreatePartitionsResponse;

constexpr auto kKey = static_cast<int16_t>(kafka::ApiKey::kCreatePartitions);

env::Task<CreatePartitionsResponse> AddToSum(RequestContext&, const CreatePartitionsRequest& request,
                                             int& sum, int factor) {
  sum += factor * request.timeout_ms;
  co_return CreatePartitionsResponse();
}

// The node in these tests is not the active controller, and it knows of none.
class ApiTableTest : public testing::Test {
 protected:
  ~ApiTableTest() override { node_.Crash(env::SimNode::CrashKind::kProcess); }

  // Sends a request with a timeout_ms of 7 to a listener of `role`, and returns how long it took.
  absl::Duration Serve(ListenerRole role) {
    kafka::RequestHeader header;
    header.request_api_key = kKey;
    CreatePartitionsRequest request;
    request.timeout_ms = 7;
    std::string frame = kafka::EncodeToBytes(header, 1) + kafka::EncodeToBytes(request, 0);
    ConnectionInfo connection;
    connection.client_host = "10.1.2.3";
    RequestContext context(connection, frame, env_.clock.Now());
    const auto dispatcher = table_.MakeDispatcher(role, nullptr);
    EXPECT_TRUE(
        env::RunInWorld(world_, *env_.executors.front(), dispatcher->Dispatch(context, frame)).value());
    return env_.clock.Now() - context.received_at;
  }
  bool IsForwardable() {
    return table_.MakeDispatcher(ListenerRole::kController, nullptr)->Find(kKey)->forwardable;
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("broker");
  env::Env& env_ = node_.env();
  ControllerChannel channel_{{}, nullptr, env_};
  RecordWorkers workers_{env_.blocking_pool, /*io_threads=*/0};
  replica::PartitionRegistry partitions_;
  ApiTable table_{workers_, Forwarder(channel_, workers_, env_.clock), partitions_};
  int sum_ = 0;
};

TEST_F(ApiTableTest, PassesReferencesAndCopiesOfValues) {
  int factor = 2;
  table_.Add(Route::kLocal, {0, 3}, Anyone(), &AddToSum, sum_, factor);
  factor = 100;
  EXPECT_LT(Serve(ListenerRole::kBroker), kForwardTimeout);
  EXPECT_EQ(sum_, 14);
  EXPECT_FALSE(IsForwardable());
}

TEST_F(ApiTableTest, OnlyBrokerListenersWaitForTheActiveController) {
  table_.Add(Route::kActiveController, {0, 3}, Anyone(), &AddToSum, sum_, 1);
  EXPECT_LT(Serve(ListenerRole::kController), kForwardTimeout);
  EXPECT_GE(Serve(ListenerRole::kBroker), kForwardTimeout);
  EXPECT_EQ(sum_, 14);
  EXPECT_TRUE(IsForwardable());
}

TEST_F(ApiTableTest, AcceptsEnvelopesWithoutForwardingTheWholeRequest) {
  table_.Add(Route::kLocalOrEnvelope, {0, 3}, Anyone(), &AddToSum, sum_, 1);
  EXPECT_LT(Serve(ListenerRole::kBroker), kForwardTimeout);
  EXPECT_TRUE(IsForwardable());
}

TEST_F(ApiTableTest, ServesAndAnnouncesTheVersionsOfARowOnItsListeners) {
  table_.Add(Route::kLocal, {1, 2}, Anyone(), &AddToSum, sum_, 1).listeners = kafka::kOnController;
  EXPECT_EQ(table_.MakeDispatcher(ListenerRole::kBroker, nullptr)->Find(kKey), nullptr);
  const auto dispatcher = table_.MakeDispatcher(ListenerRole::kController, nullptr);
  const ServedApi* api = dispatcher->Find(kKey);
  ASSERT_NE(api, nullptr);
  for (const kafka::VersionRange versions : {api->versions, api->announced_versions}) {
    EXPECT_EQ(versions.min, 1);
    EXPECT_EQ(versions.max, 2);
  }
}

}  // namespace
}  // namespace dohle::server
