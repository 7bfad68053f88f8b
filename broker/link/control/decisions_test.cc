#include "broker/link/control/decisions.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "broker/controller/configs.h"
#include "broker/controller/create_topics.h"
#include "broker/controller/testing/test_cluster.h"
#include "broker/link/control/link_status.h"
#include "broker/link/source_access.h"
#include "broker/storage/producers/producer_state.h"
#include "lib/kafka/format_feature.h"
#include "lib/kafka/link_properties.h"

namespace dohle::link {
namespace {

// The source has the topic "orders" with two partitions, and this cluster has two brokers.
class LinkDecisionsTest : public ::testing::Test, public controller::TopicReservations {
 protected:
  LinkDecisionsTest() {
    cluster_.config.default_replication_factor = 2;
    for (const int id : {1, 2}) {
      cluster_.AddBroker(id);
      metadata::BrokerRegistration broker = *image().cluster.Broker(NodeId(id));
      broker.features[std::string(kafka::kFormatFeature)] = {0, 0};
      cluster_.Set(broker);
    }
    cluster_.AddTopic("__consumer_offsets", {controller::testing::Ids({1}), controller::testing::Ids({2})});
    state_.bootstrap_servers = "old:9092";
    state_.source = source_;
    source_->selection = Selection::Create(".*", "private", "");
    source_->cluster_id = "old";
    source_->topics["orders"] = {.id = TopicId(7, 7), .partitions = 2, .settings = *MirrorSettings({})};
    List();
  }

  bool IsReserved(const metadata::MetadataImage& now, std::string_view topic) const override {
    return AwaitsMirror(now, *source_, topic, cluster_.now_ms);
  }
  const metadata::MetadataImage& image() const { return cluster_.image(); }
  ListedTopic& listed() { return source_->topics.at("orders"); }
  void List() { source_->started_ms = source_->finished_ms = ++cluster_.now_ms; }
  controller::ApiError Follow() {
    auto decision = FollowSource(cluster_.Context(), *source_, std::vector<std::string>{"orders"});
    cluster_.Replay(decision.records);
    return decision.response.at(0);
  }
  StatusCode Apply(Operation operation, std::vector<std::string> topics = {"orders"}) {
    const auto records = ApplyRequest(image(), *source_, {operation, std::move(topics)});
    if (records.ok()) cluster_.Replay(*records);
    return records.status().code();
  }
  void Delete() {
    cluster_.Replay({kafka::RemoveTopicRecord{.topic_id = image().topics.Find("orders")->id}, 0});
  }

  // Returns the report of a broker whose partitions have five offsets each, and have been quiet for long enough.
  BrokerReport QuietReport(int broker) {
    const metadata::TopicImage& topic = *image().topics.Find("orders");
    BrokerReport report;
    report.broker = broker;
    CopyReport& copy = report.topics.emplace_back();
    copy.topic_id = topic.id;
    copy.step = MirrorOf(image(), "orders")->step;
    for (const auto& [index, partition] : topic.partitions) {
      if (partition.leader == NodeId(broker))
        copy.partitions.push_back({index.value(), partition.leader_epoch.value()});
    }
    copy.end_offsets = 5 * std::ssize(copy.partitions);
    copy.lag_records = copy.behind_ms = 0;
    copy.current = true;
    copy.quiet_ms = kRequiredQuietMs;
    report.offsets.shards = {{broker - 1, 0}};
    report.offsets.topics = {{topic.id, copy.step, ""}};
    return report;
  }
  // Lets both brokers report, with `change` applied to the leader of partition 0, and returns the resulting phase.
  Phase Report(const std::function<void(BrokerReport&)>& change = [](BrokerReport&) {}) {
    ++cluster_.now_ms;
    for (const int broker : {1, 2}) {
      BrokerReport report = QuietReport(broker);
      if (cluster_.Partition("orders").leader == NodeId(broker)) change(report);
      state_.Add(std::move(report), cluster_.now_ms);
    }
    return Advance();
  }
  Phase Advance() {
    metadata::RecordList records;
    AdvanceMirror(cluster_.Context(), &state_, "orders", &records);
    cluster_.Replay(records);
    return Orders().phase;
  }
  void Finish() {
    Follow();
    Apply(Operation::kPromote);
    ASSERT_EQ(Report(), Phase::kFinishing);
    listed().end_offsets = 10;
  }
  void Promote() {
    Finish();
    Report();
    List();
    ASSERT_EQ(Advance(), Phase::kPromoted);
  }
  TopicStatus Orders() { return StatusOfLink(image(), state_, cluster_.now_ms).topics.at(0); }
  std::string Reasons() {
    std::string names;
    for (const Problem& problem : StatusOfLink(image(), state_, cluster_.now_ms).problems)
      names += Name(problem.reason);
    return names;
  }

  controller::testing::TestCluster cluster_;
  const std::shared_ptr<SourceView> source_ = std::make_shared<SourceView>();
  LinkState state_;
};

TEST_F(LinkDecisionsTest, CreatesAMirrorAndFollowsItsSource) {
  EXPECT_EQ(Orders().phase, Phase::kNotCopied);
  ASSERT_TRUE(Follow().ok());
  EXPECT_EQ(cluster_.Partition("orders", 1).replicas.size(), 2u);
  EXPECT_EQ(image().configs.Topic("orders").at("retention.ms"), "-1");
  EXPECT_FALSE(DiffersFromSource(image(), *source_, "orders"));
  listed().partitions = 3;
  (*listed().settings)["retention.ms"] = "5";
  ASSERT_TRUE(Follow().ok());
  EXPECT_EQ(Orders().partitions, 3);
  EXPECT_EQ(image().configs.Topic("orders").at("retention.ms"), "5");
}

TEST_F(LinkDecisionsTest, RecordsThatAllCoordinatorsHaveImportedTheirGroups) {
  Follow();
  const auto complete = [](BrokerReport& report) { report.offsets.topics[0].imported_groups = 7; };
  Report(complete);
  EXPECT_EQ(MirrorOf(image(), "orders")->imported_groups, -1);
  for (const int broker : {1, 2}) {
    BrokerReport report = QuietReport(broker);
    complete(report);
    state_.Add(std::move(report), cluster_.now_ms);
  }
  Advance();
  Report();
  EXPECT_EQ(MirrorOf(image(), "orders")->imported_groups, 7);
}

TEST_F(LinkDecisionsTest, NamesObstaclesBeforeAPromotionIsRequested) {
  (*listed().settings)["errors.deadletterqueue.group.enable"] = "true";
  Follow();
  Report([](BrokerReport& report) { report.offsets.topics[0].blocker = "A group never commits."; });
  EXPECT_THAT(Orders().blockers, ::testing::ElementsAre("A group never commits."));
  EXPECT_THAT(Orders().warnings, ::testing::ElementsAre(::testing::HasSubstr("dead letters")));
  EXPECT_THAT(TopicWarnings("__CruiseControlMetrics", {}),
              ::testing::ElementsAre(::testing::HasSubstr("Exclude it")));
  EXPECT_TRUE(TopicWarnings("orders", {{"cleanup.policy", "compact"}}).empty());
}

TEST_F(LinkDecisionsTest, RefusesAnExcessiveTopicAndAnOldBroker) {
  listed().partitions = 200'000;
  EXPECT_FALSE(Follow().ok());
  listed().partitions = 2;
  cluster_.AddBroker(3);
  EXPECT_THAT(Follow().message.value_or(""), ::testing::HasSubstr("Broker 3"));
  EXPECT_EQ(image().topics.Find("orders"), nullptr);
}

TEST_F(LinkDecisionsTest, CreatesSeveralMirrorsAtOnceUnlessTheirNamesCollide) {
  const std::vector<std::string> names = {"a.b", "orders", "a_b"};
  source_->topics["a.b"] = source_->topics["a_b"] = listed();
  const auto first = FollowSource(cluster_.Context(), *source_, names);
  cluster_.Replay(first.records);
  EXPECT_EQ(first.response.size(), 2u);
  EXPECT_THAT(MirrorNames(image()), ::testing::ElementsAre("a.b", "orders"));
  EXPECT_FALSE(FollowSource(cluster_.Context(), *source_, std::span(names).last(1)).response.at(0).ok());
}

TEST_F(LinkDecisionsTest, NeverTouchesALocalTopic) {
  cluster_.AddTopic("orders", {controller::testing::Ids({1})});
  EXPECT_FALSE(DiffersFromSource(image(), *source_, "orders"));
  EXPECT_EQ(Reasons(), "NameExists");
  EXPECT_EQ(Apply(Operation::kFailOver), StatusCode::kNotFound);
}

TEST_F(LinkDecisionsTest, RecognisesAnotherClusterAndARecreatedTopic) {
  Follow();
  EXPECT_FALSE(CheckSourceCluster(image(), "own", "old"));
  EXPECT_TRUE(CheckSourceCluster(image(), "own", "other"));
  EXPECT_TRUE(CheckSourceCluster(image(), "old", "old"));
  listed().id = TopicId(8, 8);
  listed().settings->at("retention.ms") = "5";
  EXPECT_FALSE(DiffersFromSource(image(), *source_, "orders"));
  Apply(Operation::kPromote);
  EXPECT_EQ(Report(), Phase::kPromoting);
}

TEST_F(LinkDecisionsTest, TheLagIsUnknownWithoutRecentReportsOfAllLeaders) {
  Follow();
  EXPECT_EQ(Orders().lag_records, -1);
  Report([](BrokerReport& report) { report.topics[0].lag_records = 3; });
  EXPECT_EQ(Orders().lag_records, 3);
  cluster_.now_ms += kMaxReportAgeMs + 1;
  EXPECT_EQ(Orders().lag_records, -1);
  Report([](BrokerReport& report) { ++report.topics[0].partitions[0].leader_epoch; });
  EXPECT_EQ(Orders().lag_ms, -1);
  EXPECT_EQ(Orders().last_known_lag_records, 3);
}

TEST_F(LinkDecisionsTest, TheStatusClaimsNothingAboutPartitionsThatTheMirrorMayLack) {
  Follow();
  const int64_t listed_ms = cluster_.wall_ms;
  cluster_.now_ms += 3'999;
  cluster_.wall_ms += 4'000;
  Report();
  EXPECT_EQ(Orders().complete_ms, listed_ms);
  listed().partitions = 3;
  List();
  Report();
  EXPECT_EQ(Orders().complete_ms, listed_ms);
  EXPECT_EQ(Orders().lag_records, -1);
  EXPECT_EQ(Orders().lag_ms, -1);
}

TEST_F(LinkDecisionsTest, APromotionWaitsForTheRecords) {
  Follow();
  Apply(Operation::kPromote);
  EXPECT_EQ(Report([](BrokerReport& report) { --report.topics[0].step; }), Phase::kPromoting);
  EXPECT_EQ(Report([](BrokerReport& report) { --report.topics[0].quiet_ms; }), Phase::kPromoting);
  EXPECT_EQ(Report([](BrokerReport& report) { report.topics[0].current = false; }), Phase::kPromoting);
  EXPECT_EQ(Report([](BrokerReport& report) { report.topics[0].open_transactions = 1; }), Phase::kPromoting);
  listed().partitions = 3;
  EXPECT_EQ(Report(), Phase::kPromoting);
  listed().partitions = 2;
  EXPECT_EQ(Report(), Phase::kFinishing);
  EXPECT_EQ(Report([](BrokerReport& report) { report.topics[0].quiet_ms = 0; }), Phase::kPromoting);
  EXPECT_EQ(Apply(Operation::kCancelPromotion), StatusCode::kOk);
  EXPECT_EQ(Report(), Phase::kCopying);
}

TEST_F(LinkDecisionsTest, APromotionWaitsForTheOffsetsAndALaterListing) {
  Finish();
  for (const auto change :
       {+[](BrokerReport& report) { report.offsets.shards.clear(); },
        +[](BrokerReport& report) { --report.offsets.topics[0].step; },
        +[](BrokerReport& report) { report.offsets.topics[0].blocker = "A group is active."; }}) {
    Report(change);
    List();
    EXPECT_EQ(Advance(), Phase::kFinishing);
  }
  EXPECT_EQ(Report(), Phase::kFinishing);
  listed().end_offsets = 11;
  List();
  EXPECT_EQ(Report(), Phase::kFinishing);
  listed().end_offsets = 10;
  List();
  EXPECT_EQ(Advance(), Phase::kPromoted);
  EXPECT_EQ(cluster_.Partition("orders", 1).leader_epoch.value(), storage::kRestoreEpochGap);
  EXPECT_EQ(Reasons(), "");
  listed().end_offsets = 11;
  EXPECT_EQ(Reasons(), "SourceWritten");
}

TEST_F(LinkDecisionsTest, AFailoverNeedsNoLinkAndCannotBeCancelled) {
  Follow();
  state_ = {};
  EXPECT_EQ(Reasons(), "NotConfigured");
  EXPECT_EQ(Apply(Operation::kFailOver, {"orders", "other"}), StatusCode::kNotFound);
  EXPECT_EQ(Apply(Operation::kFailOver), StatusCode::kOk);
  EXPECT_EQ(Apply(Operation::kCancelPromotion), StatusCode::kFailedPrecondition);
  EXPECT_EQ(Report(), Phase::kFailingOver);
  for (const int broker : {1, 2}) {
    BrokerReport report = QuietReport(broker);
    report.topics[0].ended = true;
    state_.Add(std::move(report), cluster_.now_ms);
  }
  ASSERT_EQ(Advance(), Phase::kPromoted);
  EXPECT_TRUE(Orders().promotion->failover);
  EXPECT_EQ(Apply(Operation::kFailOver), StatusCode::kOk);
}

TEST_F(LinkDecisionsTest, APromotedTopicIsCopiedAgainOnlyOnRequest) {
  Promote();
  Delete();
  Follow();
  EXPECT_EQ(Orders().phase, Phase::kPromoted);
  EXPECT_FALSE(IsReserved(image(), "orders"));
  EXPECT_EQ(Apply(Operation::kRecopy), StatusCode::kOk);
  Follow();
  EXPECT_EQ(Orders().phase, Phase::kCopying);
}

TEST_F(LinkDecisionsTest, StoresSkipsOnceAndStopsForGood) {
  Follow();
  BrokerReport skipping = QuietReport(1);
  for (const int64_t end : {8, 8, 10}) {
    skipping.topics[0].skips = {{0, 3, end}};
    cluster_.Replay(CountSkips(image(), &state_, skipping));
  }
  EXPECT_EQ(Orders().missed_offsets, 7);
  Report([](BrokerReport& report) {
    report.topics[0].problems = {{Reason::kCorruptBatch, "orders", 0, "Bad."}};
  });
  EXPECT_EQ(Reasons(), "CorruptBatch");
  Report([](BrokerReport& report) {
    report.topics[0].problems = {{Reason::kTopicTruncated, "orders", 0, "Bad."}};
  });
  Report();
  EXPECT_EQ(Reasons(), "TopicTruncated");
  EXPECT_EQ(Orders().lag_records, -1);
}

TEST_F(LinkDecisionsTest, RenewsTheTimeOfCompletionOfACompactedMirror) {
  listed().settings = *MirrorSettings({{"cleanup.policy", "compact"}, {"delete.retention.ms", "40000"}});
  Follow();
  const int64_t created_ms = cluster_.wall_ms;
  cluster_.wall_ms += 9'999;
  Report();
  EXPECT_EQ(MirrorOf(image(), "orders")->complete_ms, created_ms);
  cluster_.wall_ms += 101;
  Report([](BrokerReport& report) { report.topics[0].behind_ms = 100; });
  EXPECT_EQ(MirrorOf(image(), "orders")->complete_ms, created_ms + 10'000);
}

TEST_F(LinkDecisionsTest, HoldsBackAutomaticCreations) {
  const auto creates = [this](std::string name, bool automatic = true) {
    kafka::CreateTopicsRequest request;
    request.automatic = automatic;
    auto& topic = request.topics.emplace_back();
    topic.name = std::move(name);
    topic.num_partitions = topic.replication_factor = 1;
    controller::DecisionContext context = cluster_.Context();
    context.reservations = this;
    return !controller::CreateTopics(context, request).records.empty();
  };
  EXPECT_FALSE(creates("orders"));
  EXPECT_TRUE(creates("orders", /*automatic=*/false));
  EXPECT_TRUE(creates("local"));
  source_->awaited_until_ms = cluster_.now_ms + 1;
  EXPECT_FALSE(creates("local"));
  EXPECT_TRUE(creates("private"));
  EXPECT_TRUE(creates("__transaction_state"));
}

TEST_F(LinkDecisionsTest, ClientsCannotChangeWhatFollowsTheSource) {
  Follow();
  const auto may_set = [this](std::string_view name) {
    metadata::RecordList records;
    return controller::AlterResource(cluster_.Context(), {metadata::ConfigResourceType::kTopic, "orders"},
                                     {{std::string(name), {}, "2"}}, /*newly_created=*/false, &records)
        .ok();
  };
  EXPECT_FALSE(may_set("retention.ms"));
  EXPECT_FALSE(may_set(kafka::kLinkSourceProperty));
  EXPECT_TRUE(may_set("min.insync.replicas"));
  kafka::AlterConfigsRequest replace;
  replace.resources.push_back({2, kafka::Text("orders"), {}});
  EXPECT_TRUE(controller::AlterConfigs(cluster_.Context(), replace).records.empty());
  kafka::CreatePartitionsRequest grow;
  grow.topics.push_back({kafka::Text("orders"), 4, std::nullopt});
  EXPECT_EQ(controller::CreatePartitions(cluster_.Context(), grow).response.results[0].error_code,
            kafka::ToCode(kafka::ErrorCode::kPolicyViolation));
  Promote();
  EXPECT_TRUE(may_set("retention.ms"));
  EXPECT_FALSE(may_set(kafka::kLinkResultProperty));
}

TEST(LinkRulesTest, NeverSelectsReservedNames) {
  const Selection all = *Selection::Create(".*", "", ".*");
  EXPECT_TRUE(all.HasTopic("_schemas") && all.HasGroup("billing"));
  EXPECT_FALSE(all.HasTopic("__consumer.offsets") || all.HasTopic("__dohle_canary") ||
               all.HasGroup("__dohle_growth_1"));
  EXPECT_FALSE(Selection::Create("", "", "")->HasTopic("orders"));
  EXPECT_FALSE(Selection::Create("(", "", "").ok());
}

TEST(LinkRulesTest, CopiesOnlyValidValuesOfTheListedSettings) {
  const kafka::ConfigMap settings = *MirrorSettings(
      {{"unclean.leader.election.enable", "true"}, {"message.timestamp.difference.max.ms", "9"}});
  EXPECT_FALSE(settings.contains("unclean.leader.election.enable"));
  EXPECT_EQ(settings.at("message.timestamp.after.max.ms"), "9");
  EXPECT_FALSE(MirrorSettings({{"retention.ms", "soon"}}).ok());
}

}  // namespace
}  // namespace dohle::link
