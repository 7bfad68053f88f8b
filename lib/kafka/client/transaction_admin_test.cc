#include "lib/kafka/client/transaction_admin.h"

#include <gtest/gtest.h>

#include "lib/env/sim/run_in_world.h"
#include "lib/kafka/client/testing/test_broker.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/describe_acls_request.h"
#include "lib/kafka/messages/describe_acls_response.h"
#include "lib/kafka/messages/describe_producers_request.h"
#include "lib/kafka/messages/describe_producers_response.h"
#include "lib/kafka/messages/describe_transactions_request.h"
#include "lib/kafka/messages/describe_transactions_response.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/list_offsets_response.h"
#include "lib/kafka/messages/list_transactions_request.h"
#include "lib/kafka/messages/list_transactions_response.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"

namespace dohle::kafka::client {
namespace {

// The only broker has an open transaction in orders-0, and lists no transactional id.
class OpenTransactionsTest : public testing::Test {
 protected:
  static constexpr uint16_t kSimulatedPort = 9092;

  OpenTransactionsTest() {
    world_.network().set_partial_io(false);
    auto& broker = metadata_.brokers.emplace_back();
    broker.host = "kafka";
    broker.port = kSimulatedPort;
    metadata_.topics.emplace_back().name = Text(std::string("__transaction_state"));
    metadata_.topics[0].partitions.emplace_back().leader_id = 0;
    metadata_.topics.emplace_back().name = Text(std::string("orders"));
    metadata_.topics[1].partitions.emplace_back().leader_id = 0;
    producers_.topics.emplace_back().name = "orders";
    producers_.topics[0].partitions.emplace_back().active_producers.emplace_back().current_txn_start_offset =
        7;
    offsets_.topics.emplace_back().name = "orders";
    offsets_.topics[0].partitions.emplace_back().offset = 0;
    Serve<MetadataRequest>(&metadata_);
    Serve<DescribeAclsRequest>(&acls_);
    Serve<DescribeProducersRequest>(&producers_);
    Serve<ListOffsetsRequest>(&offsets_);
    Serve<ListTransactionsRequest>(&listed_);
    broker_.On<DescribeTransactionsRequest, DescribeTransactionsResponse>(
        [this](const DescribeTransactionsRequest&, int16_t) {
          DescribeTransactionsResponse response;
          response.transaction_states.emplace_back().error_code = ToCode(
              --until_refusal_ == 0 ? ErrorCode::kNotCoordinator : ErrorCode::kTransactionalIdNotFound);
          return response;
        });
  }
  ~OpenTransactionsTest() override { node_.Crash(env::SimNode::CrashKind::kProcess); }

  template <typename Request, typename Response>
  void Serve(const Response* response) {
    broker_.On<Request, Response>([response](const Request&, int16_t) { return *response; });
  }
  std::string Outcome() {
    const std::vector<PartitionWithLeader> partitions = {{"orders", 0, NodeId(0)}};
    const auto open = env::RunInWorld(world_, executor_, FindOpenTransactions(client_, partitions)).value();
    if (!open.ok()) return absl::IsUnavailable(open.status()) ? "unknown" : open.status().ToString();
    return open->size() == 1 && !open->front().owner ? "hanging" : "fine";
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("client");
  env::Executor& executor_ = *node_.env().executors[0];
  TestBroker broker_{world_.AddNode("kafka"), kSimulatedPort};
  ClusterClient client_{node_.env().transport, executor_, {env::Endpoint{"kafka", kSimulatedPort}}, {}};
  MetadataResponse metadata_;
  DescribeAclsResponse acls_;
  DescribeProducersResponse producers_;
  ListOffsetsResponse offsets_;
  ListTransactionsResponse listed_;
  int until_refusal_ = 0;  // If it is positive, the DescribeTransactions request with this number fails.
};

TEST_F(OpenTransactionsTest, ALeaderThatHasNotLoadedItsTransactionsProvesNothing) {
  EXPECT_EQ(Outcome(), "hanging");
  for (const int request : {1, 2}) {  // These precede and follow ListTransactions.
    until_refusal_ = request;
    EXPECT_EQ(Outcome(), "unknown") << request;
  }
}

TEST_F(OpenTransactionsTest, ALeaderThatDoesNotKnowOfItsSuccessorProvesNothing) {
  metadata_.topics[1].partitions[0].leader_id = 1;
  EXPECT_EQ(Outcome(), "unknown");
}

TEST_F(OpenTransactionsTest, AFormerLeaderOfThePartitionProvesNothing) {
  offsets_.topics[0].partitions[0].error_code = ToCode(ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(Outcome(), "unknown");
}

}  // namespace
}  // namespace dohle::kafka::client
