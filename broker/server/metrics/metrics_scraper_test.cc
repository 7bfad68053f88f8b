#include "broker/server/metrics/metrics_scraper.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <future>
#include <iostream>
#include <regex>
#include <set>
#include <sstream>

#include "broker/server/metrics/catalogue.h"
#include "broker/server/metrics/server_metrics.h"
#include "broker/server/metrics/testing/test_counting.h"
#include "broker/server/metrics/tls_metrics.h"
#include "lib/base/testing/test_sanitized.h"
#include "lib/env/posix/posix_env.h"
#include "tests/support/processor_time.h"

namespace dohle::server {
namespace {

using ::testing::HasSubstr;

class FakeSource : public MetricsSource {
 public:
  explicit FakeSource(size_t partitions) : partitions_(partitions) {}

  env::Task<std::vector<PartitionSample>> CollectPartitions(size_t from, size_t max) override {
    std::vector<PartitionSample> rows;
    for (size_t i = from; i < std::min(from + max, partitions_); ++i) {
      PartitionSample p;
      if (i % 10 == 0) topic_ = std::make_shared<std::string>("topic-" + std::to_string(i / 10));
      p.topic = topic_;
      p.partition = PartitionIndex(static_cast<int32_t>(i % 10));
      p.size_bytes = static_cast<int64_t>(i) * 100;
      p.is_leader = i % 2 == 0;
      p.replicas = p.replication_factor = 3;
      p.in_sync_replicas = i == 0 ? 1 : 3;
      p.min_insync_replicas = 2;
      p.partitions_of_topic = 10;
      rows.push_back(std::move(p));
    }
    co_return rows;
  }
  env::Task<GroupsSample> CollectGroups() override {
    auto lag = std::make_shared<kafka::lag::LagSnapshot>();
    lag->groups.push_back({"g\"1", 2});
    lag->lags.push_back({"g\"1", "t", {{0, 10, 10, 5, 1.5, false}, {1, 10, 10, 5, 1.5, false}}});
    lag->lags.push_back({"g\"1", "offline", {{0, 10, 10, std::nullopt, std::nullopt, true}}});
    GroupsSample sample;
    sample.lag = std::move(lag);
    sample.offsets_partitions = 50;
    sample.loaded_partitions.push_back(7);
    co_return sample;
  }
  env::Task<std::optional<ControllerSample>> CollectController() override {
    std::optional<ControllerSample> sample(std::in_place);
    sample->active = true;
    co_return sample;
  }
  env::Task<RaftSample> CollectRaft() override {
    RaftSample sample;
    sample.state = "leader";
    co_return sample;
  }
  env::Task<ServerSample> CollectServer() override {
    ServerSample sample;
    sample.listeners.push_back({"PLAINTEXT", 0, 7});
    sample.log_directories.emplace_back("/data", false);
    co_return sample;
  }

 private:
  const size_t partitions_;
  std::shared_ptr<std::string> topic_;
};

env::Task<void> Deliver(MetricsScraper* scraper, std::promise<std::string>* out) {
  std::string text = co_await scraper->Scrape();
  out->set_value(std::move(text));
}

class MetricsScraperTest : public ::testing::Test {
 protected:
  MetricsScraperTest()
      : posix_({.event_loops = 1, .io_threads = 1, .own_process = false}), server_(registry_) {
    posix_.Start();
  }
  ~MetricsScraperTest() override { posix_.Stop(); }

  std::string Scrape(size_t partitions) {
    FakeSource source(partitions);
    MetricsScraper scraper(posix_.env(), registry_, source);
    std::promise<std::string> text;
    env::Spawn(*posix_.env().executors[0], Deliver(&scraper, &text));
    return text.get_future().get();
  }

  env::PosixEnv posix_;
  metrics::Registry registry_;
  ServerMetrics server_;
};

TEST_F(MetricsScraperTest, WritesSeriesThatDashboardsQuery) {
  const std::string text = Scrape(600);
  for (const char* line : {
           "kafka_log_log_size{topic=\"topic-59\",partition=\"9\"} 59900\n",
           "kafka_cluster_partition_underminisr{topic=\"topic-0\",partition=\"0\"} 1\n",
           "kafka_cluster_partition_underminisr{topic=\"topic-0\",partition=\"2\"} 0\n",
           "kafka_topic_partitions{topic=\"topic-7\"} 10\n",
           "kafka_server_replicamanager_leadercount 300\n",
           "kafka_server_replicamanager_partitioncount 600\n",
           "kafka_server_replicamanager_underreplicatedpartitions 1\n",
           "kafka_consumergroup_lag{consumergroup=\"g\\\"1\",topic=\"t\",partition=\"1\"} 5\n",
           "kafka_consumergroup_lag_seconds{consumergroup=\"g\\\"1\",topic=\"t\",partition=\"0\"} 1.5\n",
           "kafka_consumergroup_lag_sum{consumergroup=\"g\\\"1\",topic=\"t\"} 10\n",
           "kafka_consumergroup_members{consumergroup=\"g\\\"1\"} 2\n",
           "kafka_controller_kafkacontroller_activecontrollercount 1\n",
           "kafka_server_raftmetrics_current_state{current_state=\"leader\"} 1\n",
           "kafka_server_socket_server_metrics_connection_count{listener=\"PLAINTEXT\",networkProcessor="
           "\"0\"} 7\n",
           "process_open_fds ",
           "process_resident_memory_bytes ",
           "dohle_scrape_partitions 600\n",
       }) {
    EXPECT_THAT(text, HasSubstr(line));
  }
  EXPECT_THAT(text,
              HasSubstr("kafka_consumergroup_lag_sum{consumergroup=\"g\\\"1\",topic=\"offline\"} NaN\n"));
  EXPECT_LT(text.find("\ndohle_group_coordinator_partitions 50\n"), text.find("\nkafka_consumergroup_"));
}

// Every served family must appear once and be in the catalogue, and every family of the catalogue must be
// served. Some families only appear while a handle to them exists, so the test creates those handles.
TEST_F(MetricsScraperTest, ServesTheWholeCatalogue) {
  const TopicMetrics topic = server_.ForTopic("a");
  const RequestMetrics request = server_.ForRequest("Fetch");
  const metrics::Counter requests = server_.Requests("Fetch", 17);
  const metrics::Counter errors = server_.Errors("Fetch", "NONE");
  const ListenerMetrics listener = server_.ForListener("PLAINTEXT", 0);
  const TlsMetrics tls(server_.registry, "SSL", [] { return 0; });
  const metrics::Gauge expiry = TlsMetrics::AddExpiry(server_.registry, "SSL", "keystore", [] { return 0; });
  std::istringstream text(Scrape(10));
  std::set<std::string> families;
  for (std::string line; std::getline(text, line);) {
    if (!line.starts_with("# TYPE ")) continue;
    const std::string name = line.substr(7, line.rfind(' ') - 7);
    EXPECT_TRUE(families.insert(name).second) << name << " appears twice";
  }
  for (const MetricInfo& info : MetricCatalogue()) {
    if (info.name.starts_with("kafka_server_kafkaserver_linux_disk")) continue;  // Some kernels lack these.
    if (info.name.starts_with("dohle_authorizer_")) continue;              // NodeAuthorization adds these.
    if (info.labels == "user,client_id" || info.labels == "ip") continue;  // ClientQuotas adds these.
    if (info.name.starts_with("kafka_server_addpartitionstotxn"))
      continue;  // TransactionVerifier adds these.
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
TEST_F(MetricsScraperTest, EverySampleBelongsToTheFamilyBefore) {
  const std::regex sample(
      "([a-z_][a-z0-9_]*)(\\{[A-Za-z_]+=\"(?:[^\"\\\\]|\\\\.)*\"(?:,[A-Za-z_]+=\"(?:[^\"\\\\]|\\\\.)*\")*\\})"
      "? "
      "(-?[0-9.]+(?:e[-+]?[0-9]+)?|NaN|[-+]Inf)");
  std::istringstream text(Scrape(10));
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

// The limits apply to processor time. They are far above the usual values, so that a slow machine passes.
TEST_F(MetricsScraperTest, CountingAndScrapingAreFast) {
  if (kSanitized) GTEST_SKIP() << "Sanitizers dominate the measured time.";
  const metrics::Counter counter = registry_.AddCounter("a_total", "A.");
  constexpr int kRounds = 20;
  constexpr int kTimes = 100000;
  double counting_ns = 1e9;
  for (int round = 0; round < kRounds; ++round) {
    const double start_s = ProcessorSeconds();
    IncrementRepeatedly(counter, kTimes);
    counting_ns = std::min(counting_ns, (ProcessorSeconds() - start_s) * 1e9 / kTimes);
  }
  EXPECT_EQ(counter.Value(), static_cast<uint64_t>(kRounds) * kTimes);
  const double start_s = ProcessorSeconds();
  const std::string text = Scrape(10000);
  const double scraping_ms = (ProcessorSeconds() - start_s) * 1e3;
  std::cout << counting_ns << " ns per increment; 10,000 partitions in " << scraping_ms << " ms, "
            << text.size() << " bytes\n";
  EXPECT_LT(counting_ns, 50);
  EXPECT_LT(scraping_ms, 5000);
}

}  // namespace
}  // namespace dohle::server
