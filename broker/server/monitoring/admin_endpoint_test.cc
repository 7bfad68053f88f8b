#include "broker/server/monitoring/admin_endpoint.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <string>
#include <utility>
#include <vector>

#include "broker/controller/testing/test_cluster.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/env/sleep.h"
#include "lib/http/testing/exchange.h"

namespace dohle::server {
namespace {

using ::testing::AllOf;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

// Delays each scrape briefly, and records whether two scrapes overlapped.
struct SlowSource {
  env::Task<std::string> Scrape(MetricsView view) {
    if (++under_way > 1) overlapped = true;
    co_await env::Sleep(absl::Milliseconds(5));
    --under_way;
    ++scrapes;
    co_return view == MetricsView::kAll ? "scraped 1\n" : "scraped 2\n";
  }

  std::atomic<int> under_way{0};
  std::atomic<int> scrapes{0};
  std::atomic<bool> overlapped{false};
};

class AdminEndpointTest : public ::testing::Test {
 protected:
  AdminEndpointTest() : posix_({.event_loops = 2, .io_threads = 1, .own_process = false}) {
    posix_.Start();
    auto admin = AdminEndpoint::Listen(posix_.env(), {"127.0.0.1", 0}, "1.2.3");
    EXPECT_TRUE(admin.ok()) << admin.status();
    admin_ = std::move(*admin);
    const std::string url = admin_->metrics_url();
    port_ = static_cast<uint16_t>(std::stoi(url.substr(url.rfind(':') + 1)));
  }
  ~AdminEndpointTest() override {
    admin_->Stop();
    posix_.Stop();
  }

  std::future<std::string> Ask(std::string path) {
    auto* response = new std::promise<std::string>();
    std::future<std::string> future = response->get_future();
    answers_.emplace_back(response);
    std::string request = "GET " + path + " HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
    env::Spawn(*posix_.env().executors[0],
               http::Exchange(&posix_.env(), {"127.0.0.1", port_}, std::move(request), response));
    return future;
  }

  env::PosixEnv posix_;
  SlowSource source_;
  std::unique_ptr<AdminEndpoint> admin_;
  std::vector<std::unique_ptr<std::promise<std::string>>> answers_;
  uint16_t port_ = 0;
};

TEST_F(AdminEndpointTest, IsReadyWhileTheBrokerServes) {
  EXPECT_EQ(admin_->metrics_url(), "http://127.0.0.1:" + std::to_string(port_) + "/metrics");
  EXPECT_THAT(Ask("/healthz").get(), StartsWith("HTTP/1.1 200"));
  EXPECT_THAT(Ask("/readyz").get(), StartsWith("HTTP/1.1 503"));
  EXPECT_THAT(Ask("/metrics").get(), StartsWith("HTTP/1.1 503"));
  admin_->Ready([this](MetricsView view) { return source_.Scrape(view); });
  EXPECT_THAT(Ask("/readyz").get(), StartsWith("HTTP/1.1 200"));
  EXPECT_THAT(Ask("/metrics").get(), HasSubstr("scraped 1\n"));
  EXPECT_THAT(Ask("/metrics?view=operator").get(), HasSubstr("scraped 2\n"));
  EXPECT_THAT(Ask("/metrics?view=unknown").get(), HasSubstr("scraped 1\n"));
  admin_->NotReady();
  EXPECT_THAT(Ask("/readyz").get(), StartsWith("HTTP/1.1 503"));
  EXPECT_THAT(Ask("/metrics").get(), StartsWith("HTTP/1.1 503"));
  EXPECT_THAT(Ask("/healthz").get(), StartsWith("HTTP/1.1 200"));
}

TEST_F(AdminEndpointTest, ServesVersionBeforeBrokerIsReady) {
  EXPECT_THAT(Ask("/version").get(), AllOf(StartsWith("HTTP/1.1 200"), EndsWith("\r\n\r\n1.2.3\n")));
}

TEST_F(AdminEndpointTest, ServesCertificatesOnceTheyAreLoaded) {
  EXPECT_THAT(Ask("/certificates").get(), StartsWith("HTTP/1.1 503"));
  admin_->ServeCertificates([] { return "page\n"; });
  EXPECT_THAT(Ask("/certificates").get(), AllOf(StartsWith("HTTP/1.1 200"), EndsWith("\r\n\r\npage\n")));
}

TEST_F(AdminEndpointTest, ScrapesDoNotOverlap) {
  admin_->Ready([this](MetricsView view) { return source_.Scrape(view); });
  std::vector<std::future<std::string>> answers;
  for (int i = 0; i < 8; ++i) answers.push_back(Ask(i % 2 == 0 ? "/metrics" : "/metrics?view=operator"));
  for (auto& response : answers) EXPECT_THAT(response.get(), StartsWith("HTTP/1.1 200"));
  EXPECT_GE(source_.scrapes, 1);
  EXPECT_FALSE(source_.overlapped);
}

TEST_F(AdminEndpointTest, ErrorNamesSettingWhenPortIsInUse) {
  const auto second = AdminEndpoint::Listen(posix_.env(), {"127.0.0.1", port_}, "1.2.3");
  ASSERT_FALSE(second.ok());
  EXPECT_THAT(std::string(second.status().message()), HasSubstr("metrics.port"));
}

TEST(ReplicaListingTest, IsBoundedAndAvailableOnlyWhileTheQuorumIsDown) {
  env::SimWorld world(1);
  controller::testing::TestCluster cluster;
  cluster.AddBrokers({1, 2});
  cluster.AddTopic("orders", {controller::testing::Ids({1, 2})});
  ReplicaListing listing(world.AddNode("node").env().clock);
  listing.Load(cluster.image());
  const std::string page = "topic=orders partition=0 replicas=1,2 complete=1,2\npartitions=1\n";
  EXPECT_EQ(listing.Page().value_or(""), page);
  EXPECT_TRUE(absl::IsResourceExhausted(listing.Page(/*max_bytes=*/20).status()));
  listing.OnApplied();
  EXPECT_TRUE(absl::IsUnavailable(listing.Page().status()));
  world.RunFor(ReplicaListing::kMinSilence);
  EXPECT_EQ(listing.Page().value_or(""), page);
}

}  // namespace
}  // namespace dohle::server
