#include "broker/server/monitoring/broker_metrics_source.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include <cmath>
#include <regex>
#include <set>
#include <sstream>
#include "broker/controller/controller.h"
#include "broker/coordinator/group_coordinator.h"
#include "broker/coordinator/state/partition_log.h"
#include "broker/metadata/testing/fake_metadata_log.h"
#include "broker/replica/partition/partition_registry.h"
#include "broker/replica/replica_set.h"
#include "broker/server/adapters/topic_metrics.h"
#include "broker/server/dynamic_config/config_validator.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/fetch/fetch_session_cache.h"
#include "broker/server/metrics/tls_metrics.h"
#include "broker/storage/testing/test_batches.h"
#include "broker/storage/testing/test_directory.h"
#include "lib/env/posix/posix_env.h"
#include "lib/kafka/messages/offset_commit_request.h"
#include "lib/kafka/messages/offset_commit_response.h"
#include "lib/kafka/record_batch.h"

namespace dohle::server {
namespace {

constexpr NodeId kNode(1);
const TopicId kTopic(1, 2);

class FakeGroupLog : public coordinator::PartitionLog {
 public:
  env::Task<StatusOr<Offset>> Append(PartitionIndex, std::string batch) override {
    const Offset base(next_);
    kafka::SetBaseOffset(batch.data(), base);
    next_ = kafka::RecordBatchView(batch).next_offset().value();
    co_return base;
  }
  size_t MaxBatchBytes(PartitionIndex) const override { return 1 << 20; }
  env::Task<StatusOr<Chunk>> Read(PartitionIndex, Offset from, size_t) override {
    Chunk chunk;
    chunk.next_offset = from;
    chunk.at_end = true;
    co_return chunk;
  }

 private:
  int64_t next_ = 0;
};

class FakeTopics : public coordinator::TopicLookup {
 public:
  std::optional<Topic> Find(std::string_view name) const override {
    if (name != "t") return std::nullopt;
    return Topic{kTopic, 2};
  }
  std::optional<std::string> NameOf(const Uuid&) const override { return "t"; }
};

class BrokerMetricsSourceTest : public ::testing::Test {
 protected:
  BrokerMetricsSourceTest()
      : posix_({.event_loops = 1, .io_threads = 1, .own_process = false}),
        live_config_(*LoadBrokerConfig({})),
        validator_(live_config_),
        controller_({}, metadata_log_, validator_, posix_.env()),
        groups_(coordinator::GroupConfig(),
                coordinator::GroupCoordinator::Parts{posix_.env().clock, posix_.env().random,
                                                     posix_.env().blocking_pool, group_log_, topics_,
                                                     posix_.env().executors}),
        sessions_(10, posix_.env().clock, posix_.env().random),
        server_metrics_(registry_),
        topic_metrics_(server_metrics_) {
    posix_.Start();
    metadata_log_.description.leader_id = kNode;
    metadata_log_.description.leader_epoch = LeaderEpoch(3);
    metadata_log_.description.high_watermark = Offset(50);
    metadata_log_.description.log_end_offset = Offset(51);
    PublishImage();
    for (int i = 0; i < groups_.partition_count(); ++i) {
      groups_.OnElected(PartitionIndex(i), LeaderEpoch(0));
    }
    BrokerMetricsSource::Components components{live_config_, metadata_log_, controller_, partitions_, groups_,
                                               sessions_,    waiting_,      {},          &CheckLogs};
    components.read_resource_times = [] { return ResourceTimes{.processor = {.cores = 1}}; };
    source_ = std::make_unique<BrokerMetricsSource>(posix_.env(), std::move(components));
  }
  ~BrokerMetricsSourceTest() override { posix_.Stop(); }

  static env::Task<replica::LogsHealth> CheckLogs() {
    replica::LogsHealth health;
    health.directories = {"/broken", "/data"};
    health.offline_directories = {"/broken"};
    health.max_dirty_ratio = 0.25;
    health.ms_since_cleaner_ran = 1500;
    health.fetchers.fetchers.push_back(
        {.leader = NodeId(2), .requests = 3, .bytes = 400, .lags = {{{"t", PartitionIndex(1)}, 7}}});
    co_return health;
  }

  template <typename T>
  T Run(env::Task<T> task) {
    std::promise<T> done;
    const auto run = [](env::Task<T> inner, std::promise<T>* out) -> env::Task<void> {
      out->set_value(co_await std::move(inner));
    };
    env::Spawn(*posix_.env().executors.front(), run(std::move(task), &done));
    return done.get_future().get();
  }

  // Publishes topic t with two partitions on brokers 1 and 2. Broker 2 is out of sync, and partition 1 is
  // being reassigned.
  void PublishImage() {
    auto image = std::make_shared<metadata::MetadataImage>();
    metadata::TopicImage topic;
    topic.name = "t";
    topic.id = kTopic;
    for (int i = 0; i < 2; ++i) {
      metadata::PartitionRegistration partition;
      partition.replicas = {i == 0 ? kNode : NodeId(2), i == 0 ? NodeId(2) : kNode};
      partition.isr = {kNode};
      if (i == 1) partition.adding_replicas = {NodeId(3)};
      partition.leader = kNode;
      topic.partitions.Set(PartitionIndex(i), partition);
    }
    image->topics.ids.Set("t", kTopic);
    image->topics.by_id.Set(kTopic, topic);
    metadata_log_.SetImage(image);
  }

  std::shared_ptr<replica::Partition> AddPartition(int index) {
    storage::LogOpenOptions options;
    options.file_system = &directory_.file_system();
    options.directory = directory_.path() + "/t-" + std::to_string(index);
    options.partition = {"t", PartitionIndex(index)};
    storage::LogConfig config;
    config.min_insync_replicas = 2;
    options.config = std::make_shared<const storage::LogConfig>(config);
    EXPECT_TRUE(directory_.file_system().CreateDirectories(options.directory).ok());
    storage::LoadedLog loaded;
    loaded.partition = options.partition;
    loaded.topic_id = kTopic;
    loaded.log = *storage::Log::Open(options);
    auto partition =
        std::make_shared<replica::Partition>(kNode, std::move(loaded), Offset(0), posix_.env().blocking_pool);
    replica::Leadership leadership;
    leadership.leader = kNode;
    leadership.leader_epoch = LeaderEpoch(0);
    leadership.in_sync_replicas = {kNode};
    EXPECT_TRUE(Run(partition->SetLeadership(std::move(leadership))).ok());
    partitions_.Add({partition});
    return partition;
  }

  void Append(replica::Partition& partition, int64_t now_ms) {
    std::string bytes = storage::testing::SimpleBatch(1, 1000);
    ASSERT_TRUE(Run(partition.Append({bytes.data(), bytes.size()}, {.now_ms = now_ms})).ok());
  }

  void Commit(int32_t partition, int64_t offset) {
    kafka::OffsetCommitRequest request;
    request.group_id = "g\"1";
    auto& topic = request.topics.emplace_back();
    topic.name = "t";
    topic.topic_id = kTopic;
    topic.partitions.push_back({partition, offset});
    // The coordinator needs a moment to load its partition, even though the partition is empty.
    for (;;) {
      const auto response = Run(groups_.offsets().Commit(request, 9, nullptr));
      const int16_t error = response.topics.at(0).partitions.at(0).error_code;
      if (error == 0) return;
      ASSERT_EQ(error, kafka::ToCode(kafka::ErrorCode::kCoordinatorLoadInProgress));
    }
  }

  const std::string& Scrape(MetricsView view = MetricsView::kAll) {
    return page_ = Run(source_->Scrape(registry_, view));
  }
  // Returns the value of `series` in the last scrape, or NaN if it is absent.
  double Value(const std::string& series) const {
    const size_t at = page_.find("\n" + series + " ");
    return at == std::string::npos ? std::nan("") : std::stod(page_.substr(at + series.size() + 2, 32));
  }

  std::string page_;
  env::PosixEnv posix_;
  storage::testing::TestDirectory directory_;
  LiveConfig live_config_;
  metadata::FakeMetadataLog metadata_log_;
  ServerConfigValidator validator_;
  controller::Controller controller_;
  FakeGroupLog group_log_;
  FakeTopics topics_;
  coordinator::GroupCoordinator groups_;
  FetchSessionCache sessions_;
  metrics::Registry registry_;
  ServerMetrics server_metrics_;
  TopicMetricsTable topic_metrics_;
  replica::PartitionRegistry partitions_;
  WaitingRequests waiting_;
  std::unique_ptr<BrokerMetricsSource> source_;
};

TEST_F(BrokerMetricsSourceTest, CombinesReplicasWithTheirMetadata) {
  AddPartition(1);
  Append(*AddPartition(0), 1000);
  Scrape();
  const std::string zero = R"({topic="t",partition="0"})";
  const std::string one = R"({topic="t",partition="1"})";
  EXPECT_EQ(Value("kafka_log_log_logendoffset" + zero), 1);
  EXPECT_EQ(Value("kafka_topic_partition_current_offset" + zero), 1);
  EXPECT_EQ(Value("kafka_topic_partition_leader_is_preferred" + zero), 1);
  EXPECT_EQ(Value("kafka_topic_partition_leader_is_preferred" + one), 0);
  EXPECT_EQ(Value("kafka_topic_partition_replicas" + zero), 2);
  EXPECT_EQ(Value("kafka_topic_partition_in_sync_replica" + zero), 1);
  EXPECT_EQ(Value("kafka_cluster_partition_underminisr" + zero), 1);
  EXPECT_EQ(Value("kafka_cluster_partition_replicascount" + zero), 2);
  EXPECT_EQ(Value(R"(kafka_topic_partitions{topic="t"})"), 2);
  EXPECT_EQ(Value("kafka_server_replicamanager_reassigningpartitions"), 1);
  EXPECT_EQ(Value("dohle_scrape_partitions"), 2);
}

TEST_F(BrokerMetricsSourceTest, ReportsLagInRecordsAndSeconds) {
  const auto zero = AddPartition(0);
  const int64_t now_ms = posix_.env().clock.WallTimeMs();
  Append(*zero, now_ms - 100'000);
  Append(*zero, now_ms - 50'000);
  Append(*zero, now_ms - 20'000);
  Commit(0, 1);
  Commit(1, 7);  // This broker has no replica of partition 1.
  Scrape();
  const std::string known = R"({consumergroup="g\"1",topic="t",partition="0"})";
  const std::string unknown = R"({consumergroup="g\"1",topic="t",partition="1"})";
  EXPECT_EQ(Value("kafka_consumergroup_current_offset" + known), 1);
  EXPECT_EQ(Value("kafka_consumergroup_current_offset" + unknown), 7);
  EXPECT_EQ(Value("kafka_consumergroup_lag" + known), 2);
  EXPECT_NEAR(Value("kafka_consumergroup_lag_seconds" + known), 50, 10);
  EXPECT_TRUE(std::isnan(Value("kafka_consumergroup_lag" + unknown)));
  EXPECT_TRUE(std::isnan(Value("kafka_consumergroup_lag_seconds" + unknown)));
  EXPECT_EQ(Value("kafka_coordinator_group_groupmetadatamanager_numgroups"), 1);
  EXPECT_EQ(Value("kafka_coordinator_group_groupmetadatamanager_numgroupsempty"), 1);
  EXPECT_EQ(Value("kafka_coordinator_group_groupmetadatamanager_numoffsets"), 2);

  Commit(0, 2);
  Scrape();
  EXPECT_EQ(Value("kafka_consumergroup_lag" + known), 1);
  EXPECT_NEAR(Value("kafka_consumergroup_lag_seconds" + known), 20, 10)
      << "The lag must not be based on the previous position.";
  Commit(0, 3);
  Scrape();
  EXPECT_EQ(Value("kafka_consumergroup_lag" + known), 0);
  EXPECT_EQ(Value("kafka_consumergroup_lag_seconds" + known), 0);
  Commit(0, 9);
  Scrape();
  EXPECT_TRUE(std::isnan(Value("kafka_consumergroup_lag" + known))) << "An invalid offset has no known lag.";
  EXPECT_EQ(Value(R"(dohle_consumergroup_partitions_beyond_end{consumergroup="g\"1",topic="t"})"), 1);
}

TEST_F(BrokerMetricsSourceTest, OperatorViewOmitsExpensiveSeries) {
  Append(*AddPartition(0), 1000);
  Commit(0, 0);
  const TopicMetrics topic = server_metrics_.ForTopic("t");
  Scrape(MetricsView::kOperator);
  EXPECT_EQ(Value(R"(kafka_server_brokertopicmetrics_bytesin_total{topic="t"})"), 0);
  EXPECT_EQ(Value(R"(kafka_server_brokertopicmetrics_bytesout_total{topic="t"})"), 0);
  EXPECT_EQ(Value(R"(dohle_partition_bytes_in_total{topic="t",partition="0"})"), 0);
  EXPECT_GE(Value("process_cpu_seconds_total"), 0);
  EXPECT_GT(Value("process_start_time_seconds"), 0);
  for (const char* omitted :
       {"kafka_consumergroup_lag", "kafka_log_log_size", "process_open_fds", "messagesin_total"})
    EXPECT_EQ(page_.find(omitted), std::string::npos) << omitted;
}

TEST_F(BrokerMetricsSourceTest, OperatorViewMeasuresLagOnlyWhileAGroupLacksACommit) {
  const auto zero = AddPartition(0);
  Append(*zero, 1000);
  Commit(1, 0);
  Scrape(MetricsView::kOperator);
  EXPECT_EQ(Value(R"(dohle_consumergroup_start_offset{consumergroup="g\"1",topic="t",partition="0"})"), 0);

  // One more measurement makes the monitor forget the start offset.
  Commit(0, 0);
  Scrape(MetricsView::kOperator);
  EXPECT_NE(page_.find("dohle_consumergroup_start_offset"), std::string::npos);
  EXPECT_EQ(page_.find("dohle_consumergroup_start_offset{"), std::string::npos);
  Scrape(MetricsView::kOperator);
  EXPECT_EQ(page_.find("dohle_consumergroup_start_offset"), std::string::npos);
}

TEST(GroupLagMonitorTest, StoppedOrVeryLargeGroupsAreMeasuredLessOften) {
  kafka::lag::LagSnapshot lag;
  EXPECT_EQ(PauseAfterMeasurement(lag), absl::Seconds(5));
  lag.groups.push_back({.group = "a", .verdict = {.verdict = kafka::lag::Verdict::kStopped}});
  EXPECT_EQ(PauseAfterMeasurement(lag), absl::Seconds(15));
  lag.groups.push_back({.group = "b"});
  EXPECT_EQ(PauseAfterMeasurement(lag), absl::Seconds(5));
  lag.lags.push_back({"b", "t", std::vector<kafka::lag::PartitionLag>(200'000)});
  EXPECT_EQ(PauseAfterMeasurement(lag), absl::Seconds(10));
}

TEST_F(BrokerMetricsSourceTest, ReportsControllerQuorumAndServerMetrics) {
  waiting_.produces = 3;
  Scrape();
  EXPECT_EQ(Value("kafka_controller_kafkacontroller_activecontrollercount"), 1);
  EXPECT_EQ(Value("kafka_controller_kafkacontroller_globaltopiccount"), 1);
  EXPECT_EQ(Value("kafka_controller_kafkacontroller_globalpartitioncount"), 2);
  EXPECT_EQ(Value("kafka_controller_kafkacontroller_preferredreplicaimbalancecount"), 1);
  EXPECT_EQ(Value("kafka_controller_kafkacontroller_lastcommittedrecordoffset"), 49);
  EXPECT_EQ(Value(R"(kafka_server_raftmetrics_current_state{current_state="leader"})"), 1);
  EXPECT_EQ(Value("kafka_server_raftmetrics_current_epoch"), 3);
  EXPECT_EQ(Value("kafka_server_raftmetrics_log_end_offset"), 51);
  EXPECT_EQ(Value(R"(kafka_server_delayedoperationpurgatory_purgatorysize{delayedOperation="Produce"})"), 3);
  EXPECT_EQ(Value(R"(kafka_log_logmanager_logdirectoryoffline{logDirectory="/broken"})"), 1);
  EXPECT_EQ(Value(R"(kafka_log_logmanager_logdirectoryoffline{logDirectory="/data"})"), 0);
  EXPECT_EQ(Value("kafka_log_logcleanermanager_max_dirty_percent"), 25);
  EXPECT_EQ(Value("kafka_log_logcleanermanager_time_since_last_run_ms"), 1500);
  EXPECT_NEAR(Value("kafka_network_socketserver_networkprocessoravgidle_percent"), 0.5, 0.5);
  EXPECT_GT(Value("process_open_fds"), 0);
}

TEST_F(BrokerMetricsSourceTest, ReportsFetchers) {
  Scrape();
  const std::string fetcher = R"({clientId="ReplicaFetcherThread-0-2"})";
  const std::string partition = R"({clientId="ReplicaFetcherThread-0-2",topic="t",partition="1"})";
  EXPECT_EQ(Value("kafka_server_fetcherlagmetrics_consumerlag" + partition), 7);
  EXPECT_EQ(Value("kafka_server_fetcherstats_bytes_total" + fetcher), 400);
  EXPECT_EQ(Value("kafka_server_fetcherstats_requests_total" + fetcher), 3);
}

TEST_F(BrokerMetricsSourceTest, ReportsVoteAndLogEndEpochDuringAnElection) {
  metadata_log_.description.leader_id = kNoNode;
  metadata_log_.description.voted_id = NodeId(2);
  metadata_log_.description.log_end_epoch = LeaderEpoch(1);
  Scrape();
  EXPECT_EQ(Value("kafka_server_raftmetrics_current_epoch"), 3);
  EXPECT_EQ(Value("kafka_server_raftmetrics_current_vote"), 2);
  EXPECT_EQ(Value("kafka_server_raftmetrics_log_end_epoch"), 1);
}

// Every served family must appear once and be in the catalogue, and every family of the catalogue must be
// served. Some families only appear while a handle to them exists, so the test creates those handles.
TEST_F(BrokerMetricsSourceTest, ServesTheWholeCatalogue) {
  const TopicMetrics topic = server_metrics_.ForTopic("a");
  const RequestMetrics request = server_metrics_.ForRequest("Fetch");
  const metrics::Counter requests = server_metrics_.Requests("Fetch", 17);
  const metrics::Counter errors = server_metrics_.Errors("Fetch", "NONE");
  const ListenerMetrics listener = server_metrics_.ForListener("PLAINTEXT", 0);
  const TlsMetrics tls(server_metrics_.registry, "SSL", [] { return 0; });
  const metrics::Gauge expiry =
      TlsMetrics::AddExpiry(server_metrics_.registry, "SSL", "keystore", [] { return 0; });
  std::istringstream text(Scrape());
  std::set<std::string> families;
  for (std::string line; std::getline(text, line);) {
    if (!line.starts_with("# TYPE ")) continue;
    const std::string name = line.substr(7, line.rfind(' ') - 7);
    EXPECT_TRUE(families.insert(name).second) << name << " appears twice";
  }
  for (const MetricInfo& info : MetricCatalogue()) {
    if (info.name.starts_with("kafka_server_kafkaserver_linux_disk")) continue;  // Some kernels lack these.
    if (info.name.starts_with("dohle_backup_")) continue;                        // BackupMetrics adds these.
    if (info.name.starts_with("dohle_client_metrics_")) continue;                // ClientMetrics adds these.
    if (info.name.starts_with("dohle_link_")) continue;                          // LinkPlane adds these.
    if (info.name.starts_with("dohle_share") || info.name.starts_with("kafka_server_share"))
      continue;                                                            // SharePlane adds these.
    if (info.name.starts_with("dohle_authorizer_")) continue;              // NodeAuthorization adds these.
    if (info.labels == "user,client_id" || info.labels == "ip") continue;  // ClientQuotas adds these.
    if (info.name.starts_with("kafka_server_addpartitionstotxn"))
      continue;  // TransactionVerifier adds these.
    if (info.name.starts_with("dohle_object_storage_") || info.name.starts_with("dohle_partition_remote_") ||
        info.name.find("_uploaded_") != std::string_view::npos ||
        info.name.starts_with("kafka_server_remotelogmanager_") ||
        info.name.starts_with("kafka_server_brokertopicmetrics_remote"))
      continue;  // Tiering adds these.
    EXPECT_EQ(families.count(std::string(info.name)), 1u) << info.name;
    families.erase(std::string(info.name));
    if (info.type == MetricType::kQuantiles) {
      families.erase(std::string(info.name) + "_count");
      families.erase(std::string(info.name) + "_sum");
    }
  }
  families.erase("kafka_server_kafkaserver_linux_disk_read_bytes");
  families.erase("kafka_server_kafkaserver_linux_disk_write_bytes");
  EXPECT_THAT(families, ::testing::IsEmpty());
}

// Checks the syntax of every line, because Prometheus rejects the whole scrape if one line is malformed.
TEST_F(BrokerMetricsSourceTest, EverySampleBelongsToTheFamilyBefore) {
  Append(*AddPartition(0), 1000);
  Commit(0, 0);
  const std::regex sample(
      "([a-z_][a-z0-9_]*)(\\{[A-Za-z_]+=\"(?:[^\"\\\\]|\\\\.)*\"(?:,[A-Za-z_]+=\"(?:[^\"\\\\]|\\\\.)*\")*\\})"
      "? "
      "(-?[0-9.]+(?:e[-+]?[0-9]+)?|NaN|[-+]Inf)");
  std::istringstream text(Scrape());
  std::string family;
  std::set<std::string> series;
  for (std::string line; std::getline(text, line);) {
    if (line.starts_with("# HELP ")) continue;
    if (line.starts_with("# TYPE ")) {
      family = line.substr(7, line.rfind(' ') - 7);
      continue;
    }
    std::smatch match;
    ASSERT_TRUE(std::regex_match(line, match, sample)) << line;
    EXPECT_EQ(match[1], family);
    EXPECT_TRUE(series.insert(line.substr(0, line.rfind(' '))).second) << line << " appears twice";
  }
  EXPECT_GT(series.size(), 100u);
}

}  // namespace
}  // namespace dohle::server
