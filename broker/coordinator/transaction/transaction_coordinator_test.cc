// Tests the coordinator together with its driver and its marker sender in the simulator. The transcripts in
// testdata/ cover the decisions.
#include "broker/coordinator/transaction/transaction_coordinator.h"

#include <gtest/gtest.h>

#include "broker/coordinator/runtime/commit_gate.h"
#include "broker/coordinator/runtime/write_queue.h"
#include "broker/coordinator/testing/coordinator_fixture.h"
#include "broker/coordinator/transaction/marker_sender.h"
#include "lib/kafka/messages/describe_transactions_response.h"
#include "lib/kafka/messages/end_txn_request.h"
#include "lib/kafka/messages/end_txn_response.h"
#include "lib/kafka/messages/init_producer_id_request.h"
#include "lib/kafka/messages/init_producer_id_response.h"
#include "lib/kafka/messages/list_transactions_request.h"
#include "lib/kafka/messages/list_transactions_response.h"

namespace dohle::coordinator {
namespace {

class FakeMarkerTransport : public MarkerTransport {
 public:
  std::optional<NodeId> LeaderOf(std::string_view, PartitionIndex partition) const override {
    return leaders.at(partition.value());
  }
  env::Task<void> Write(const MarkerJob& job, std::span<MarkerTarget> targets) override {
    co_await env::Sleep(absl::Milliseconds(5));
    for (MarkerTarget& target : targets) {
      target.error = errors[target.partition.value()];
      ++attempts;
      if (target.error != ErrorCode::kNone) continue;
      written.push_back(fmt::format("{} t-{} on {} by {}", job.marker.commit ? "commit" : "abort",
                                    target.partition.value(), target.leader.value(),
                                    job.marker.coordinator_epoch));
    }
  }

  std::map<int32_t, std::optional<NodeId>> leaders = {{0, NodeId(1)}, {1, NodeId(2)}, {2, NodeId(1)}};
  std::map<int32_t, ErrorCode> errors;
  std::vector<std::string> written;
  int attempts = 0;
};

class TransactionCoordinatorTest : public testing::Test {
 protected:
  static constexpr PartitionIndex kShard{0};
  using Names = std::vector<std::string>;

  explicit TransactionCoordinatorTest(size_t max_bytes_per_address = SIZE_MAX) {
    TransactionConfig config;
    config.max_bytes_per_address = max_bytes_per_address;
    config.transaction_state_log_num_partitions = 1;
    env::Env& env = node_.env();
    coordinator_ = std::make_unique<TransactionCoordinator>(
        config, TransactionCoordinator::Parts{env.clock, env.blocking_pool, log_, topics_, markers_,
                                              [this] { return NextId(); }, [] { return int16_t{2}; },
                                              env.executors, gate_, [] { return ProducerId(100); }});
    Elect(0);
  }
  ~TransactionCoordinatorTest() override { node_.Crash(env::SimNode::CrashKind::kProcess); }

  env::Task<StatusOr<ProducerId>> NextId() {
    if (!ids_available_) co_return absl::UnavailableError("there is no controller");
    co_return ProducerId(next_id_++);
  }
  template <typename R>
  R Do(env::Task<R> task) {
    return env::RunInWorld(world_, *node_.env().executors[0], std::move(task)).value();
  }
  void Elect(int32_t epoch) {
    coordinator_->OnElected(kShard, LeaderEpoch(epoch));
    world_.RunFor(absl::Milliseconds(500));
  }
  ErrorCode Init(std::string_view id = "a", int32_t timeout_ms = 60'000) {
    kafka::InitProducerIdRequest request;
    request.transactional_id = kafka::Text(id);
    request.transaction_timeout_ms = timeout_ms;
    return kafka::ErrorFromCode(Do(coordinator_->InitProducerId(request, 5, "/client")).error_code);
  }
  // Returns the errors of the partitions of the topic "t".
  Names Add(std::vector<int32_t> partitions, int16_t epoch = 0, int16_t version = 5,
            bool verify_only = false) {
    kafka::AddPartitionsToTxnRequest::AddPartitionsToTxnTransaction transaction{
        "a", 100, epoch, verify_only, {}};
    transaction.topics.push_back({"t", std::move(partitions)});
    const auto result = Do(coordinator_->AddPartitions(transaction, version));
    Names errors;
    for (const auto& partition : result.topic_results.at(0).results_by_partition)
      errors.emplace_back(kafka::Name(kafka::ErrorFromCode(partition.partition_error_code)));
    return errors;
  }
  ErrorCode End(bool commit, int16_t epoch = 0, int16_t version = 5) {
    const kafka::EndTxnRequest request{"a", 100, epoch, commit};
    return kafka::ErrorFromCode(Do(coordinator_->EndTxn(request, version)).error_code);
  }
  void Open(std::vector<int32_t> partitions) {
    ASSERT_EQ(Init(), ErrorCode::kNone);
    ASSERT_EQ(Add(std::move(partitions)).at(0), "NONE");
  }
  std::string StateAfter(absl::Duration delay) {
    world_.RunFor(delay);
    const auto described = Do(coordinator_->Describe("a"));
    return std::string(described.error_code == 0 ? described.transaction_state.view()
                                                 : kafka::Name(kafka::ErrorFromCode(described.error_code)));
  }
  Names Listed(const kafka::ListTransactionsRequest& request) {
    const kafka::ListTransactionsResponse response = Do(coordinator_->List(request));
    Names ids;
    for (const auto& listed : response.transaction_states) ids.emplace_back(listed.transactional_id.view());
    return ids;
  }

  const uint64_t seed_ = env::TestSeed();
  const testing::ScopedTrace trace_{__FILE__, __LINE__, testing::Message() << "DOHLE_SEED=" << seed_};
  FakePartitionLog log_;
  FakeTopics topics_;
  FakeMarkerTransport markers_;
  bool ids_available_ = true;
  int64_t next_id_ = 100;
  env::SimWorld world_{seed_};
  env::SimNode& node_ = world_.AddNode("a", 2);
  std::shared_ptr<CommitGate> gate_ = std::make_shared<CommitGate>(node_.env().clock);
  std::unique_ptr<TransactionCoordinator> coordinator_;
};

class TransactionAddressLimitTest : public TransactionCoordinatorTest {
 protected:
  TransactionAddressLimitTest() : TransactionCoordinatorTest(4096) {}
};

TEST_F(TransactionAddressLimitTest, IdleIdsCountTowardsTheirAddressAfterAFailover) {
  int ids = 10;
  while (Init(std::to_string(ids)) == ErrorCode::kNone) ASSERT_LT(++ids, 99);
  coordinator_->OnResigned(kShard, LeaderEpoch(0));
  Elect(1);
  EXPECT_EQ(Init("99"), ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(Init("10"), ErrorCode::kNone);
}

TEST_F(TransactionCoordinatorTest, ValidatesRequestsAndUsesTheErrorsOfTheirVersions) {
  EXPECT_EQ(Init(""), ErrorCode::kInvalidRequest);
  EXPECT_EQ(Init("a", 0), ErrorCode::kInvalidTransactionTimeout);
  EXPECT_EQ(Init("a", 900'001), ErrorCode::kInvalidTransactionTimeout);
  ids_available_ = false;
  EXPECT_EQ(Init(), ErrorCode::kCoordinatorLoadInProgress);
  ids_available_ = true;
  Open({0});
  EXPECT_EQ(Add({1, 3, -1}),
            (Names{"OPERATION_NOT_ATTEMPTED", "UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_OR_PARTITION"}));
  EXPECT_EQ(Add({1, 0}, 0, 5, /*verify_only=*/true), (Names{"TRANSACTION_ABORTABLE", "NONE"}));
  EXPECT_EQ(Add({0}, 1, 1), Names{"INVALID_PRODUCER_EPOCH"});
  EXPECT_EQ(Add({0}, 1, 2), Names{"PRODUCER_FENCED"});
  EXPECT_EQ(End(true, 1, 1), ErrorCode::kInvalidProducerEpoch);
  EXPECT_EQ(End(true, 1, 2), ErrorCode::kProducerFenced);
}

TEST_F(TransactionCoordinatorTest, AProducerFromBeforeARestoreCannotContinue) {
  kafka::InitProducerIdRequest request;
  request.transactional_id = kafka::Text("a");
  request.transaction_timeout_ms = 60'000;
  request.producer_id = 99;
  request.producer_epoch = 3;
  EXPECT_EQ(Do(coordinator_->InitProducerId(request, 5, "/client")).error_code,
            Code(ErrorCode::kProducerFenced));
  EXPECT_EQ(StateAfter(absl::Seconds(1)), "TRANSACTIONAL_ID_NOT_FOUND");
  // The transactional id of a later producer may merely have expired.
  request.producer_id = 100;
  EXPECT_EQ(Do(coordinator_->InitProducerId(request, 5, "/client")).error_code, 0);
}

TEST_F(TransactionCoordinatorTest, BackToBackTransactionsNeedTwoAppendsEach) {
  Open({0, 1});
  const int appends = log_.appends;
  for (int16_t epoch = 0; epoch < 10; ++epoch) {
    ASSERT_EQ(End(true, epoch), ErrorCode::kNone);
    ASSERT_EQ(Add({0}, static_cast<int16_t>(epoch + 1)), Names{"NONE"});
  }
  EXPECT_EQ(log_.appends - appends, 20);
  const TransactionStats stats = Do(coordinator_->Stats());
  EXPECT_EQ(stats.commits, 10U);
  EXPECT_EQ(stats.open_transactions, 1U);
  EXPECT_TRUE(stats.oldest_start_ms.has_value());
}

TEST_F(TransactionCoordinatorTest, ClosedGateWithholdsADecisionEvenFromAShardThatLoadsLater) {
  const auto committing = [&] {
    return Do(coordinator_->Producers(ProducerSelection::kCommitting)).at(0).producers;
  };
  Open({0});
  gate_->CloseUntil(node_.env().clock.Now() + absl::Hours(1));
  Elect(2);
  EXPECT_EQ(End(true), ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(markers_.attempts, 0);
  EXPECT_TRUE(committing().empty());
  EXPECT_EQ(Do(coordinator_->Producers(ProducerSelection::kAll)).at(0).producers.size(), 1U);
  markers_.leaders[0] = kNoNode;
  gate_->Open();
  EXPECT_EQ(StateAfter(absl::Seconds(1)), "PrepareCommit");
  EXPECT_EQ(committing(), std::vector{ProducerId(100)});
}

TEST_F(TransactionCoordinatorTest, NextTransactionBeginsOnlyWhenThePauseHasExpired) {
  Open({0});
  EXPECT_EQ(End(true), ErrorCode::kNone);
  const env::MonotonicTime expiry = node_.env().clock.Now() + absl::Seconds(1);
  gate_->CloseUntil(expiry);
  EXPECT_EQ(Add({0}, 1), Names{"NONE"});
  EXPECT_GE(node_.env().clock.Now(), expiry);
}

TEST_F(TransactionCoordinatorTest, RetriesEachMarkerUntilItIsWrittenOrItsPartitionIsDeleted) {
  Open({0, 1, 2});
  markers_.leaders[1] = kNoNode;
  markers_.errors[2] = ErrorCode::kUnknownServerError;
  EXPECT_EQ(End(true), ErrorCode::kNone);
  EXPECT_EQ(StateAfter(absl::Seconds(10)), "PrepareCommit");
  EXPECT_LT(markers_.attempts, 40);
  markers_.leaders[1] = NodeId(3);
  EXPECT_EQ(StateAfter(absl::Seconds(1)), "PrepareCommit");
  markers_.leaders[2] = std::nullopt;
  EXPECT_EQ(StateAfter(absl::Seconds(1)), "CompleteCommit");
  EXPECT_EQ(markers_.written, (Names{"commit t-0 on 1 by 0", "commit t-1 on 3 by 0"}));
}

TEST_F(TransactionCoordinatorTest, StopsSendingWhenItResignsAndResumesWithItsNewEpoch) {
  Open({0});
  markers_.errors[0] = ErrorCode::kNotLeaderOrFollower;
  EXPECT_EQ(End(false), ErrorCode::kNone);
  coordinator_->OnResigned(kShard, LeaderEpoch(0));
  EXPECT_EQ(StateAfter(absl::Seconds(1)), "NOT_COORDINATOR");
  markers_.errors.clear();
  world_.RunFor(absl::Seconds(5));
  EXPECT_EQ(markers_.written, Names());
  Elect(2);
  EXPECT_EQ(markers_.written, Names{"abort t-0 on 1 by 2"});
}

TEST_F(TransactionCoordinatorTest, FollowsTheLeaderEpochWithoutLoadingAgain) {
  Open({0});
  Elect(1);
  EXPECT_EQ(End(true), ErrorCode::kNone);
  EXPECT_EQ(StateAfter(absl::Seconds(1)), "CompleteCommit");
  EXPECT_EQ(markers_.written, Names{"commit t-0 on 1 by 1"});
}

TEST_F(TransactionCoordinatorTest, DoesNotAbortACommitThatReachedTheLogDespiteAnError) {
  Open({0});
  log_.failure_after_append = absl::FailedPreconditionError("the flush has failed");
  EXPECT_EQ(End(true), ErrorCode::kNotCoordinator);
  log_.failure_after_append = OkStatus();
  EXPECT_EQ(End(false), ErrorCode::kNotCoordinator);
  EXPECT_EQ(StateAfter(absl::Seconds(2)), "CompleteCommit");
  EXPECT_EQ(markers_.written, Names{"commit t-0 on 1 by 0"});
}

TEST_F(TransactionCoordinatorTest, DoesNotWriteAfterRecordsThatItHasNotRead) {
  Open({0});
  TransactionState decided;
  decided.producer_id = ProducerId(100);
  decided.epoch = 1;
  decided.status = TransactionStatus::kPrepareCommit;
  decided.partitions["t"] = {0};
  ASSERT_TRUE(Do(log_.Append(kShard, EncodeBatch({TransactionRecord("a", &decided, 2)}, 0))).ok());
  EXPECT_EQ(End(false), ErrorCode::kNotCoordinator);
  EXPECT_EQ(StateAfter(absl::Seconds(2)), "CompleteCommit");
}

TEST_F(TransactionCoordinatorTest, CompletesATransactionAfterPartitionsWereAddedToItsTopic) {
  Open({0});
  markers_.errors[0] = ErrorCode::kNotEnoughReplicas;
  EXPECT_EQ(End(true), ErrorCode::kNone);
  coordinator_->OnDeleted(kShard);
  world_.RunFor(absl::Seconds(1));
  markers_.errors.clear();
  coordinator_->OnTopicFound(2);
  ASSERT_NE(coordinator_->PartitionFor("a"), kShard);
  coordinator_->OnElected(PartitionIndex(1), LeaderEpoch(0));
  Elect(2);
  EXPECT_EQ(markers_.written, Names{"commit t-0 on 1 by 2"});
  EXPECT_EQ(Do(coordinator_->Stats()).open_transactions, 0U);
}

TEST_F(TransactionCoordinatorTest, KeepsServingAfterTooFewReplicas) {
  Open({0});
  log_.failure = absl::UnavailableError("too few replicas");
  EXPECT_EQ(End(true), ErrorCode::kCoordinatorNotAvailable);
  log_.failure = OkStatus();
  EXPECT_EQ(End(true), ErrorCode::kNone);
}

TEST_F(TransactionCoordinatorTest, ScansManyIdsInSeveralTurns) {
  log_.delay = absl::ZeroDuration();
  for (int i = 0; i < 2500; ++i) ASSERT_EQ(Init(fmt::format("id-{}", i)), ErrorCode::kNone);
  EXPECT_EQ(Listed({}).size(), 2500U);
  world_.RunFor(absl::Hours(7 * 24 + 2));
  EXPECT_EQ(Listed({}), Names());
  EXPECT_EQ(Do(coordinator_->Stats()).memory_bytes, 0U);
}

TEST_F(TransactionCoordinatorTest, FiltersTheList) {
  Open({0});
  ASSERT_EQ(Init("b"), ErrorCode::kNone);
  EXPECT_EQ(Listed({.state_filters = {"Ongoing", "Nonsense"}}), Names{"a"});
  EXPECT_EQ(Listed({.state_filters = {"Nonsense"}}), Names());
  EXPECT_EQ(Listed({.producer_id_filters = {101, 5}}), Names{"b"});
  // An id without a transaction passes every duration filter, as in Apache Kafka.
  EXPECT_EQ(Listed({.duration_filter = 5000}), Names{"b"});
  world_.RunFor(absl::Seconds(6));
  EXPECT_EQ(Listed({.duration_filter = 5000}), (Names{"a", "b"}));
}

TEST_F(TransactionCoordinatorTest, StopsWhileMarkersFail) {
  Open({0});
  markers_.errors[0] = ErrorCode::kNotEnoughReplicas;
  EXPECT_EQ(End(true), ErrorCode::kNone);
  EXPECT_TRUE(env::RunInWorld(world_, *node_.env().executors[0], coordinator_->Stop(), absl::Seconds(1)));
  coordinator_.reset();
  const int attempts = markers_.attempts;
  world_.RunFor(absl::Minutes(1));
  EXPECT_EQ(markers_.attempts, attempts);
}

TEST_F(TransactionCoordinatorTest, ReplacesAProducerIdWhoseMarkerIsRejectedPermanently) {
  Open({0, 1, 2});
  markers_.errors = {{0, ErrorCode::kInvalidProducerEpoch},
                     {1, ErrorCode::kTransactionCoordinatorFenced},
                     {2, ErrorCode::kNotEnoughReplicas}};
  EXPECT_EQ(End(false), ErrorCode::kNone);
  EXPECT_EQ(StateAfter(absl::Seconds(1)), "PrepareAbort");
  markers_.errors.erase(2);
  EXPECT_EQ(StateAfter(absl::Seconds(1)), "CompleteAbort");
  EXPECT_EQ(markers_.written, Names{"abort t-2 on 1 by 0"});
  EXPECT_EQ(Add({0}, 1), Names{"PRODUCER_FENCED"});
  EXPECT_EQ(Init(), ErrorCode::kNone);
  EXPECT_EQ(Do(coordinator_->Describe("a")).producer_id, 101);
}

}  // namespace
}  // namespace dohle::coordinator
