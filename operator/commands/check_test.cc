#include "operator/commands/check.h"

#include <gtest/gtest.h>

#include "lib/env/sim/run_in_world.h"
#include "lib/kafka/client/testing/test_broker.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"

namespace dohle {
namespace {

TEST(RunCheckTest, UsesSecondBootstrapServerIfFirstIsDown) {
  env::SimWorld world(1);
  world.network().set_partial_io(false);
  env::SimNode& server = world.AddNode("server");
  env::SimNode& client = world.AddNode("client");
  kafka::client::TestBroker broker(server, 9092);
  broker.On<kafka::MetadataRequest, kafka::MetadataResponse>(
      [](const kafka::MetadataRequest&, int16_t) { return std::optional(kafka::MetadataResponse()); });
  OperatorCommand command;
  command.check_bootstrap = "server:9091,server:9092";

  const auto line = env::RunInWorld(world, *client.env().executors[0], RunCheck(&client.env(), command));
  client.Crash(env::SimNode::CrashKind::kProcess);
  server.Crash(env::SimNode::CrashKind::kProcess);

  ASSERT_TRUE(line.has_value());
  ASSERT_TRUE(line->ok()) << line->status();
  EXPECT_EQ(**line, "The cluster serves 0 topics.\n");
}

}  // namespace
}  // namespace dohle
