#include <gmock/gmock.h>

#include "broker/archive/catalog/restore_state.h"
#include "broker/archive/catalog/retention_defaults.h"
#include "broker/archive/restore_control/backup_service.h"
#include "broker/archive/restore_control/cluster_decisions.h"
#include "broker/archive/restore_control/older_metadata.h"
#include "broker/controller/configs.h"
#include "broker/controller/create_topics.h"
#include "broker/controller/testing/test_cluster.h"
#include "broker/metadata/object_storage_feature.h"
#include "broker/storage/producers/producer_state.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/kafka/format_feature.h"

namespace dohle::archive {
namespace {

using controller::testing::Ids;
using controller::testing::TestCluster;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using Type = metadata::ConfigResourceType;

constexpr char kOffsets[] = "__consumer_offsets";
constexpr int32_t kArchivedEpoch = 70;

class RestoreControlTest : public ::testing::Test {
 protected:
  RestoreControlTest() {
    source_.AddBrokers({1, 2, 3});
    orders_ = source_.AddTopic("orders", {Ids({1, 2, 3}), Ids({2, 3, 1})});
    offsets_ = source_.AddTopic(kOffsets, {Ids({1, 2, 3})});
    source_.SetConfig(Type::kTopic, "orders", "retention.ms", "7200000");
    source_.SetConfig(Type::kTopic, "orders", "remote.storage.enable", "true");
    source_.SetConfig(Type::kBroker, "", "min.insync.replicas", "2");
    source_.SetConfig(Type::kUserRegistry, "attachments", "topic/orders", "manifest");
    target_.random = controller::testing::SeededRandom(2);
    target_.config.dohle_object_storage_url = "s3://bucket";
    request_.topic = "orders";
    request_.target_topic = "copy";
  }

  void AddTargetBrokers(std::initializer_list<int> ids) {
    for (const int id : ids) {
      target_.AddBroker(id);
      metadata::BrokerRegistration broker = *target_.image().cluster.Broker(NodeId(id));
      for (const auto feature : {metadata::kObjectStorageFeature, metadata::kRestoreSourceFeature})
        broker.features[std::string(feature)] = {0, 1};
      target_.Set(broker);
    }
  }
  static void AddUser(TestCluster& cluster, std::string name, std::string salt) {
    kafka::UserScramCredentialRecord record;
    record.name = std::move(name);
    record.salt = kafka::Text(std::move(salt));
    cluster.Replay(metadata::VersionedRecord{std::move(record), 0});
  }
  std::string Encoded(bool with_secrets = true) const {
    return EncodeArchivedMetadata(
        defaults_ ? WithRetentionDefaults(source_.image(), *defaults_) : source_.image(), with_secrets);
  }
  LoadedPoint Point() const {
    LoadedPoint loaded;
    loaded.metadata = *DecodeArchivedMetadata(Encoded());
    loaded.catalog.point = std::make_shared<RestorePoint>(RestorePoint{.sequence = 9, .time_ms = 900'000});
    Catalog::BackupPartitions logs;
    logs.Set(PartitionIndex(1),
             std::make_shared<BackupLog>(BackupLog{.epochs = {{LeaderEpoch(kArchivedEpoch), Offset(0)}}}));
    loaded.catalog.backups.Set(orders_, logs);
    loaded.stale = stale_;
    loaded.lost_chunks = lost_chunks_;
    return loaded;
  }
  StatusCode Begin() {
    const auto records = BeginTopicRestore(target_.Context(), Point(), request_);
    if (records.ok()) target_.Replay(*records);
    return records.status().code();
  }
  // Acts as one controller, and returns the number of batches that it has written.
  int WriteCluster(TestCluster& cluster, int max_batches = 1000) {
    const LoadedPoint loaded = Point();
    RestoreBatches batches(loaded, /*same_archive=*/!cluster.config.dohle_object_storage_url.empty());
    for (int i = 0; i < max_batches; ++i) {
      const metadata::RecordList records = batches.Next(cluster.Context()).value();
      if (records.empty()) return i;
      cluster.Replay(records);
    }
    return max_batches;
  }
  const metadata::TopicImage& Copy() const { return *target_.image().topics.Find("copy"); }
  void ReportDone(std::string_view topic, int index) {
    AddReport(
        target_.image(),
        {Copy().id, topic == kOffsets, index, target_.Partition(topic, index).leader_epoch.value(), true},
        &reports_);
  }
  // Reports the omission as the leader of its partition, and returns whether the controller has changed the origin.
  bool Propose(const backup::Omission& omission) {
    backup::PartitionReport report{Copy().id, false, omission.partition,
                                   target_.Partition("copy", omission.partition).leader_epoch.value()};
    report.omission = omission;
    AddReport(target_.image(), report, &reports_);
    const metadata::RecordList records = RecordOmissions(target_.image(), Copy().id, reports_);
    target_.Replay(records);
    return !records.empty();
  }
  bool Complete() {
    const metadata::RecordList records =
        CompleteTopicRestore(target_.Context(), Copy().id, reports_, retention_);
    target_.Replay(records);
    return !records.empty();
  }
  static void Elect(TestCluster& cluster, std::string_view topic) {
    metadata::PartitionRegistration partition = cluster.Partition(topic);
    partition.leader = partition.replicas.back();
    ++partition.leader_epoch;
    cluster.SetPartition(topic, 0, partition);
  }

  TestCluster source_;
  TestCluster target_;
  TopicId orders_;
  TopicId offsets_;
  std::vector<StalePartition> stale_;
  std::set<TopicId> lost_chunks_;
  backup::Request request_;
  TopicReports reports_;
  std::optional<RetentionDefaults> defaults_;
  BrokerRetention retention_;
};

TEST_F(RestoreControlTest, OperatingTheClusterDoesNotChangeTheArchivedMetadata) {
  const std::string before = Encoded();
  Elect(source_, "orders");
  metadata::PartitionRegistration moving = source_.Partition("orders");
  moving.replicas = Ids({1, 2, 4, 3});
  moving.directories.resize(4);
  moving.removing_replicas = Ids({3});
  source_.SetPartition("orders", 0, moving);
  source_.AddBroker(4);
  source_.SetConfig(Type::kTopic, "orders", "leader.replication.throttled.replicas", "*");
  source_.SetConfig(Type::kBroker, "1", "num.io.threads", "3");
  for (const char* key : {"leader.replication.throttled.rate", "dohle.object.storage.archive.id",
                          "dohle.object.storage.archive.writer", "dohle.restore.state"})
    source_.SetConfig(Type::kBroker, "", key, "1");
  EXPECT_EQ(Encoded(), before);
}

TEST_F(RestoreControlTest, TheArchivedMetadataDoesNotDependOnTheOrderOfChanges) {
  TestCluster other;
  for (const char* name : {"a", "b"}) AddUser(target_, name, "salt");
  for (const char* name : {"b", "a"}) AddUser(other, name, "salt");
  EXPECT_EQ(EncodeArchivedMetadata(target_.image(), true), EncodeArchivedMetadata(other.image(), true));
}

TEST_F(RestoreControlTest, TheCheapComparisonNoticesChanges) {
  metadata::ImagePtr before = source_.Publish();
  const auto changed = [&] {
    return ArchivedMetadataMayDiffer(*std::exchange(before, source_.Publish()), source_.image());
  };
  source_.SetFenced(1, true);
  EXPECT_FALSE(changed());
  AddUser(source_, "alice", "salt");
  EXPECT_TRUE(changed());
  source_.SetConfig(Type::kTopic, "orders", "retention.ms", "1");
  EXPECT_TRUE(changed());
  source_.SetPartition("orders", 2, source_.Partition("orders"));
  EXPECT_TRUE(changed());
}

TEST_F(RestoreControlTest, SecretsNeedAKey) {
  AddUser(source_, "alice", "SECRET1");
  source_.SetConfig(Type::kBroker, "", "listener.name.a.ssl.key.password", "SECRET2");
  source_.SetConfig(Type::kBroker, "", "plugin.token", "SECRET3");
  for (const char* secret : {"SECRET1", "SECRET2", "SECRET3"}) EXPECT_THAT(Encoded(), HasSubstr(secret));
  EXPECT_THAT(Encoded(false), Not(HasSubstr("SECRET")));
  EXPECT_TRUE(DecodeArchivedMetadata(Encoded(false))->secrets_omitted);
}

TEST_F(RestoreControlTest, TruncatedMetadataIsRefused) {
  const std::string bytes = Encoded();
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(DecodeArchivedMetadata(bytes.substr(0, size)).ok()) << size;
}

TEST_F(RestoreControlTest, ATopicGetsANewIdAndIsNotOverwrittenByDefault) {
  AddTargetBrokers({1, 2, 3});
  ASSERT_EQ(Begin(), StatusCode::kOk);
  EXPECT_NE(Copy().id, orders_);
  EXPECT_GE(target_.Partition("copy", 1).leader_epoch.value(), kArchivedEpoch + storage::kRestoreEpochGap);
  EXPECT_FALSE(target_.image().topics.ids.Contains(std::string_view(kOffsets)));
  EXPECT_EQ(OldestPointInUse(target_.image()), 9);
  EXPECT_EQ(Begin(), StatusCode::kAlreadyExists);
  const backup::TopicRestore origin = *TopicRestoreOf(target_.image(), "copy");
  EXPECT_EQ(origin.source_topic_id, orders_);
  EXPECT_TRUE(StemsFrom(origin, request_));
  request_.time_ms = 5;
  EXPECT_FALSE(StemsFrom(origin, request_));
}

TEST_F(RestoreControlTest, RefusesReservedNamesAndBrokersWithoutAStore) {
  target_.AddBroker(1);
  EXPECT_EQ(Begin(), StatusCode::kFailedPrecondition);
  for (const char* name : {kOffsets, "__cluster_metadata", "../a"}) {
    request_.target_topic = name;
    EXPECT_EQ(Begin(), StatusCode::kInvalidArgument) << name;
  }
}

TEST_F(RestoreControlTest, CompletesOnlyWhenAllCurrentLeadersHaveFinished) {
  AddTargetBrokers({1, 2, 3});
  request_.group_offsets = true;
  stale_ = {{{orders_, PartitionIndex(1)}}};
  ASSERT_EQ(Begin(), StatusCode::kOk);
  ReportDone("copy", 0);
  ReportDone("copy", 1);
  EXPECT_FALSE(Complete());
  ReportDone(kOffsets, 0);
  for (const char* topic : {"copy", kOffsets}) {
    Elect(target_, topic);
    EXPECT_FALSE(Complete());
    ReportDone(topic, 0);
  }
  const metadata::PartitionRegistration before = target_.Partition("copy");
  ASSERT_TRUE(Complete());
  EXPECT_EQ(target_.Partition("copy").leader, before.leader);
  EXPECT_GT(target_.Partition("copy").leader_epoch, before.leader_epoch);
  EXPECT_EQ(target_.image().configs.Topic("copy").at("dohle.retention.hold.until.ms"), "8200000");
  const backup::RestoreProgress progress = *ProgressOf(target_.image(), Copy(), {});
  EXPECT_TRUE(progress.complete);
  EXPECT_EQ(progress.origin.stale_partitions, "1");
  EXPECT_FALSE(OldestPointInUse(target_.image()));
}

TEST_F(RestoreControlTest, RecordsAnOmissionOnlyIfNoReplicaCanHaveItsOffsets) {
  AddTargetBrokers({1, 2, 3});
  ASSERT_EQ(Begin(), StatusCode::kOk);
  metadata::PartitionRegistration partition = target_.Partition("copy");
  const auto all = partition.isr;
  partition.isr.pop_back();
  target_.SetPartition("copy", 0, partition);
  EXPECT_TRUE(Propose({0, 10, 20}));
  EXPECT_FALSE(Propose({0, 10, 20}));
  ++partition.leader_epoch;
  target_.SetPartition("copy", 0, partition);
  EXPECT_FALSE(Propose({0, 30, 40}));
  partition.isr = all;
  target_.SetPartition("copy", 0, partition);
  EXPECT_TRUE(Propose({0, 30, 40}));
  for (const int index : {0, 1}) ReportDone("copy", index);
  ASSERT_TRUE(Complete());
  const backup::TopicRestore result = ProgressOf(target_.image(), Copy(), {})->origin;
  EXPECT_TRUE(result.partial());
  EXPECT_THAT(backup::DescribeDamage("copy", result),
              ElementsAre(HasSubstr("10 to 19 of copy-0"), HasSubstr("30 to 39 of copy-0")));
}

TEST_F(RestoreControlTest, AFullListOfOmissionsStillFitsIntoItsSetting) {
  AddTargetBrokers({1});
  ASSERT_EQ(Begin(), StatusCode::kOk);
  backup::TopicRestore origin = *TopicRestoreOf(target_.image(), "copy");
  origin.stale_partitions.assign(31'000, '0');
  target_.SetConfig(Type::kTopic, "copy", "dohle.restore.source", backup::Encode(origin));
  int64_t offset = 0;
  while (Propose({1, offset, offset + 1})) offset += 2;
  EXPECT_TRUE(TopicRestoreOf(target_.image(), "copy")->omissions_overflow);
  EXPECT_LT(target_.image().configs.Topic("copy").at("dohle.restore.source").size(), 32'767U);
}

TEST_F(RestoreControlTest, ATopicWithALostChunkAdoptsNoChunks) {
  AddTargetBrokers({1});
  lost_chunks_ = {orders_};
  WriteCluster(target_);
  EXPECT_EQ(WriteCluster(target_), 1);  // Another controller repeats only the settings.
  EXPECT_NE(target_.image().topics.Find("orders")->id, orders_);
  EXPECT_FALSE(TopicRestoreOf(target_.image(), "orders")->adopts_chunks);
}

TEST_F(RestoreControlTest, OlderMetadataGetsTheTopicsOfThePoint) {
  LoadedPoint loaded = Point();
  const TopicId recreated(7, 7);
  loaded.catalog.backups.Set(recreated, *loaded.catalog.backups.Find(orders_));
  AdaptOlderMetadata(loaded.catalog,
                     {{orders_, "orders", 0, 5}, {recreated, "orders", 5}, {TopicId(8, 8), "late", 10}},
                     loaded.metadata);
  ASSERT_THAT(loaded.metadata.topics, ElementsAre(::testing::Key("orders")));
  EXPECT_EQ(loaded.metadata.topics.at("orders").id, recreated);
  EXPECT_EQ(loaded.metadata.topics.at("orders").partitions, 2);
  EXPECT_EQ(loaded.metadata.image.configs.Topic("orders").at("retention.ms"), "-1");
}

TEST_F(RestoreControlTest, ATopicKeepsTheInheritedSettingsThatDifferFromItsNewDefaults) {
  AddTargetBrokers({1, 2, 3});
  defaults_ = {true, true, 1000, 5000, 10, 20, 30};
  defaults_->Merge({true, true, 2000, -1, 10, 0, 30});
  ASSERT_EQ(Begin(), StatusCode::kOk);
  const auto setting = [&](const char* name) {
    const metadata::ConfigMap& settings = target_.image().configs.Topic("copy");
    return settings.contains(name) ? settings.at(name) : "inherited";
  };
  EXPECT_EQ(setting("delete.retention.ms"), "10");
  for (const int id : {1, 2, 3}) {
    retention_[NodeId(id)] = {{"retention.ms", "7200000"},
                              {"retention.bytes", id == 3 ? "1" : "-1"},
                              {"delete.retention.ms", "10"}};
  }
  for (const int index : {0, 1}) ReportDone("copy", index);
  ASSERT_TRUE(Complete());
  EXPECT_EQ(setting("retention.ms"), "7200000");  // The source had this setting itself.
  EXPECT_EQ(setting("retention.bytes"), "-1");
  EXPECT_EQ(setting("delete.retention.ms"), "inherited");
  EXPECT_EQ(setting("min.compaction.lag.ms"), "20");
  EXPECT_EQ(setting("cleanup.policy"), "delete");  // The topic is tiered.
}

TEST_F(RestoreControlTest, ATopicOfAnotherClusterNeedsNoStoreAndHoldsNoPoint) {
  target_.AddBroker(1);
  request_.bucket = backup::Bucket{"s3://other"};
  EXPECT_EQ(Begin(), StatusCode::kFailedPrecondition);
  metadata::BrokerRegistration broker = *target_.image().cluster.Broker(NodeId(1));
  broker.features[std::string(kafka::kFormatFeature)] = {0, 0};
  target_.Set(broker);
  ASSERT_EQ(Begin(), StatusCode::kOk);
  EXPECT_FALSE(target_.image().configs.Topic("copy").contains("remote.storage.enable"));
  EXPECT_FALSE(OldestPointInUse(target_.image()));
  EXPECT_TRUE(StemsFrom(*TopicRestoreOf(target_.image(), "copy"), request_));
  request_.bucket.reset();
  EXPECT_FALSE(StemsFrom(*TopicRestoreOf(target_.image(), "copy"), request_));
}

TEST_F(RestoreControlTest, AReplacementDeletesAndCreatesTheTopicInOneBatch) {
  AddTargetBrokers({1, 2, 3});
  const TopicId existing = target_.AddTopic("copy", {Ids({1})});
  target_.SetConfig(Type::kTopic, "copy", "segment.ms", "1000");
  metadata::PartitionRegistration partition = target_.Partition("copy");
  partition.leader_epoch = LeaderEpoch(1 << 30);
  target_.SetPartition("copy", 0, partition);
  request_.replacement_id = 5;
  target_.config.delete_topic_enable = false;
  EXPECT_EQ(Begin(), StatusCode::kFailedPrecondition);
  target_.config.delete_topic_enable = true;
  ASSERT_EQ(Begin(), StatusCode::kOk);
  EXPECT_EQ(target_.image().topics.Find(existing), nullptr);
  EXPECT_GT(target_.Partition("copy").leader_epoch, partition.leader_epoch);
  EXPECT_FALSE(target_.image().configs.Topic("copy").contains("segment.ms"));
  const backup::TopicRestore origin = *TopicRestoreOf(target_.image(), "copy");
  EXPECT_TRUE(StemsFrom(origin, request_));
  request_.replacement_id = 6;
  EXPECT_FALSE(StemsFrom(origin, request_));
}

TEST_F(RestoreControlTest, OffsetsAreReplacedOnlyAfterEveryBrokerHasSeenTheAnnouncement) {
  AddTargetBrokers({1, 2, 3});
  target_.AddTopic("copy", {Ids({1})});
  request_.replacement_id = 5;
  controller::BrokerSessions sessions(9000);
  const auto announce = [&] {
    metadata::RecordList records;
    const Status status = AwaitCoordinators(target_.Context(), sessions, request_, &records);
    target_.Replay(records);
    return status.code();
  };
  EXPECT_EQ(announce(), StatusCode::kOk) << "without offsets, the consumers are meant to reset";
  request_.group_offsets = true;
  const int64_t offset = target_.Context().next_offset.value();
  EXPECT_EQ(announce(), StatusCode::kUnavailable);
  for (const int id : {1, 2, 3}) sessions.Touch(NodeId(id), id == 3 ? offset - 1 : offset, 0);
  EXPECT_EQ(announce(), StatusCode::kUnavailable);
  sessions.Touch(NodeId(3), offset, 0);
  EXPECT_EQ(announce(), StatusCode::kOk);
  EXPECT_EQ(WithdrawReplacement(target_.image(), "copy").size(), 1U);

  metadata::BrokerRegistration broker = *target_.image().cluster.Broker(NodeId(3));
  for (const bool fenced : {true, false}) {
    broker.fenced = fenced;
    target_.Set(broker);
    EXPECT_EQ(Begin(), fenced ? StatusCode::kFailedPrecondition : StatusCode::kOk);
  }
  EXPECT_TRUE(WithdrawReplacement(target_.image(), "copy").empty());
}

TEST_F(RestoreControlTest, OffsetsAreRestoredOnlyAfterEveryBrokerHasSeenTheDeletion) {
  AddTargetBrokers({1, 2, 3});
  controller::BrokerSessions sessions(9000);
  const auto await = [&] {
    metadata::RecordList records;
    return AwaitCoordinators(target_.Context(), sessions, request_, &records).code();
  };
  for (const int id : {1, 2, 3}) sessions.Touch(NodeId(id), id == 3 ? 49 : 60, 0);
  sessions.NoteDeletion("another", Offset(50));
  request_.group_offsets = true;
  EXPECT_EQ(await(), StatusCode::kOk);
  sessions.NoteDeletion("copy", Offset(50));
  EXPECT_EQ(await(), StatusCode::kUnavailable);
  sessions.ForgetDeletions(Offset(55));
  EXPECT_EQ(await(), StatusCode::kUnavailable) << "a new controller does not know the deletion";

  metadata::BrokerRegistration broker = *target_.image().cluster.Broker(NodeId(3));
  broker.fenced = true;
  target_.Set(broker);
  EXPECT_EQ(await(), StatusCode::kFailedPrecondition);
  sessions.Touch(NodeId(3), 55, 0);
  EXPECT_EQ(await(), StatusCode::kOk) << "the broker has stopped after it had seen the deletion";
}

TEST_F(RestoreControlTest, ATopicIsReplacedWithItselfOnlyForAnExplicitTime) {
  request_.target_topic = "orders";
  request_.replacement_id = 5;
  EXPECT_TRUE(
      absl::IsFailedPrecondition(CheckReplacement(source_.image(), source_.config, Point(), request_)));
  request_.time_ms = 900'000;
  EXPECT_EQ(CheckReplacement(source_.image(), source_.config, Point(), request_), OkStatus());
}

TEST_F(RestoreControlTest, ClientsCannotInterfereWithARestore) {
  AddTargetBrokers({1, 2, 3});
  source_.SetConfig(Type::kTopic, "orders", "remote.storage.enable", "false");
  ASSERT_EQ(Begin(), StatusCode::kOk);
  using Operation = controller::ConfigOperation::Type;
  for (const Operation type : {Operation::kSet, Operation::kDelete}) {
    metadata::RecordList records;
    EXPECT_FALSE(controller::AlterResource(target_.Context(), {Type::kTopic, "copy"},
                                           {{"dohle.restore.source", type, ""}}, false, &records)
                     .ok());
  }
  kafka::AlterConfigsRequest replace;
  replace.resources.push_back({.resource_type = 2, .resource_name = "copy"});
  target_.Replay(controller::AlterConfigs(target_.Context(), replace).records);
  EXPECT_THAT(target_.image().configs.Topic("copy"), ElementsAre(::testing::Key("dohle.restore.source")));
  kafka::CreatePartitionsRequest grow;
  grow.topics.push_back({.name = "copy", .count = 3, .assignments = std::nullopt});
  EXPECT_TRUE(controller::CreatePartitions(target_.Context(), grow).records.empty());
}

TEST_F(RestoreControlTest, AClusterWaitsForItsBrokers) {
  const auto check = [&] {
    return CheckRestoreBrokers(target_.image(), target_.config, Point().metadata).code();
  };
  AddTargetBrokers({1, 2});
  EXPECT_EQ(check(), StatusCode::kUnavailable);
  target_.config.dohle_restore_brokers = 2;
  EXPECT_EQ(check(), StatusCode::kOk);
  target_.AddBroker(3);
  EXPECT_EQ(check(), StatusCode::kFailedPrecondition);
}

TEST_F(RestoreControlTest, AnotherControllerContinuesAfterAnyBatch) {
  AddTargetBrokers({4, 5, 6});
  for (int i = 0; i < 900; ++i) source_.AddTopic(fmt::format("t{}", i), {Ids({1})});
  source_.SetFeature(metadata::kGroupVersion, 1);
  source_.Replay(metadata::VersionedRecord{kafka::AccessControlEntryRecord{.id = Uuid(1, 1)}, 0});
  AddUser(source_, "alice", "ALICE");
  AddUser(source_, "broker", "FORMER");
  AddUser(target_, "broker", "CURRENT");
  int batches = 1;
  while (WriteCluster(target_, batches) == batches) ++batches;
  EXPECT_GT(batches, 2);
  const metadata::MetadataImage& image = target_.image();
  EXPECT_EQ(image.topics.by_id.size(), 902U);
  EXPECT_EQ(image.topics.Find("orders")->id, orders_);
  EXPECT_NE(image.topics.Find(kOffsets)->id, offsets_);
  EXPECT_FALSE(TopicRestoreOf(image, kOffsets));
  EXPECT_EQ(TopicRestoreOf(image, "orders")->offsets_topic_id, offsets_);
  EXPECT_TRUE(TopicRestoreOf(image, "orders")->adopts_chunks);
  EXPECT_FALSE(TopicRestoreOf(image, "t0")->adopts_chunks);
  EXPECT_EQ(image.acls.size(), 1U);
  for (const char* text : {"ALICE", "CURRENT", "manifest"})
    EXPECT_THAT(EncodeArchivedMetadata(image, true), HasSubstr(text));
  EXPECT_THAT(DescribeDifferences(Point(), image), ElementsAre());
}

TEST_F(RestoreControlTest, ASmallerClusterWithoutAStoreReportsItsDifferences) {
  AddTargetBrokers({1});
  target_.config.dohle_object_storage_url.clear();
  WriteCluster(target_);
  EXPECT_EQ(target_.image().configs.Topic("orders").at("min.insync.replicas"), "1");
  EXPECT_THAT(DescribeDifferences(Point(), target_.image()),
              ElementsAre(HasSubstr("factor of 2 topic"), HasSubstr("1 tiered topic")));
}

TEST_F(RestoreControlTest, ASecondRestoreOfAPointUsesHigherEpochsAndProducerIds) {
  AddTargetBrokers({1});
  WriteCluster(target_);
  TestCluster later;
  later.random = controller::testing::SeededRandom(3);
  later.AddBroker(1);
  later.wall_ms += 60'000;
  WriteCluster(later);
  EXPECT_GE(later.Partition("orders").leader_epoch, target_.Partition("orders").leader_epoch + 60);
  EXPECT_GT(later.image().next_producer_id, target_.image().next_producer_id + 1'000'000);
}

TEST_F(RestoreControlTest, ALongListOfStalePartitionsStillCoversAll) {
  for (const int index : {0, 1, 2, 7}) stale_.push_back({{orders_, PartitionIndex(index)}});
  EXPECT_EQ(StaleRanges(stale_, orders_), "0-2,7");
  EXPECT_EQ(StaleRanges(stale_, offsets_), "");
  for (int index = 10; index <= 20'000; index += 2) stale_.push_back({{orders_, PartitionIndex(index)}});
  EXPECT_THAT(StaleRanges(stale_, orders_), ::testing::EndsWith("-20000"));
}

TEST_F(RestoreControlTest, TheServiceChecksPermissionsAndRecognisesARepeatedRequest) {
  AddTargetBrokers({1});
  ASSERT_EQ(Begin(), StatusCode::kOk);
  env::SimWorld world(1);
  env::Env& env = world.AddNode("controller").env();
  controller::testing::FakeMetadataLog log(target_);
  controller::DecisionRunner runner(target_.config, log, target_.validator, env);
  BackupService service({env, target_.config, log.cache(), runner});
  using backup::Operation;
  const auto call = [&](Operation operation, bool may_alter) {
    request_.operation = operation;
    return backup::ParseResponse(
        *env::RunInWorld(world, *env.executors.front(), service.Serve(backup::Encode(request_), may_alter)));
  };
  for (const Operation operation : {Operation::kVerify, Operation::kPlanTopic, Operation::kRestoreTopic})
    EXPECT_TRUE(absl::IsPermissionDenied(call(operation, false).status()));
  EXPECT_TRUE(absl::IsUnimplemented(call(static_cast<Operation>(-1), false).status()));
  EXPECT_EQ(call(Operation::kStatus, false)->status->restores.size(), 1U);
  EXPECT_EQ(call(Operation::kRestoreTopic, true)->restore->origin.point, 9);
}

}  // namespace
}  // namespace dohle::archive
