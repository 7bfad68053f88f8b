#include "broker/server/client_metrics/series_table.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dohle::server {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class SeriesTableTest : public ::testing::Test {
 protected:
  void Record(const std::string& family, double value, int64_t expires_ns = 10) {
    Samples samples;
    SeriesKey key{family,
                  {{"user", std::string(client_.user)}, {"client_id", std::string(client_.client_id)}}};
    samples.values.try_emplace(std::move(key), family).first->second.Add(value);
    table_.Record(client_, samples, env::MonotonicTime(expires_ns));
  }
  // Records three series under each of `count` client ids.
  void Flood(int count) {
    for (int i = 0; i < count; ++i) {
      const std::string client_id = fmt::format("{}-{}", client_.address, i);
      client_.client_id = client_id;
      for (const char* family : {"a", "b", "c_total"}) Record(family, 1);
    }
    client_.client_id = "c";
  }
  std::string Page(int64_t now_ns = 0) {
    table_.Expire(env::MonotonicTime(now_ns));
    metrics::Exposition out;
    table_.Write(out);
    return out.Take();
  }
  static auto HasSample(std::string_view family, int value) {
    return HasSubstr(fmt::format("\n{}{{user=\"alice\",client_id=\"c\"}} {}\n", family, value));
  }
  static auto HasCounts(int series, int dropped) {
    return ::testing::AllOf(HasSubstr(fmt::format("\ndohle_client_metrics_series {}\n", series)),
                            HasSubstr(fmt::format("{{reason=\"limit\"}} {}\n", dropped)));
  }

  SeriesTable table_{/*max_series=*/20};
  TelemetryClient client_{.instance_id = Uuid(9, 0), .client_id = "c", .address = "h1", .user = "alice"};
};

TEST_F(SeriesTableTest, CountersAddTheDeltasOfAllInstances) {
  Record("a_total", 2, 20);
  client_.instance_id = Uuid(9, 1);
  Record("a_total", 3, 10);
  EXPECT_THAT(Page(19), HasSubstr("# TYPE a_total counter"));
  EXPECT_THAT(Page(19), HasSample("a_total", 5));
  EXPECT_THAT(Page(20), HasCounts(0, 0));
}

TEST_F(SeriesTableTest, GaugesCombineTheLatestValueOfEachInstance) {
  Record("a_avg", 100);
  Record("a_avg", 2);
  client_.instance_id = Uuid(9, 1);
  Record("a_avg", 6, 20);
  EXPECT_THAT(Page(9), HasSample("a_avg", 4));
  EXPECT_THAT(Page(10), HasSample("a_avg", 6));
  Record("a_avg", std::nan(""), 30);
  EXPECT_THAT(Page(10), Not(HasSubstr("a_avg")));
}

TEST_F(SeriesTableTest, AClientIdHasATenthAndAUserHasHalfOfTheSeries) {
  Flood(1);
  EXPECT_THAT(Page(), HasCounts(2, 1));
  client_.address = "h2";
  Flood(10);
  EXPECT_THAT(Page(), HasCounts(10, 23));
  client_.user = "bob";
  Flood(5);
  EXPECT_THAT(Page(), HasCounts(20, 28));
  client_.user = "carol";
  Flood(1);
  EXPECT_THAT(Page(), HasCounts(20, 31));
  // The expiry returns every share.
  EXPECT_THAT(Page(10), HasCounts(0, 31));
  client_.user = "alice";
  Flood(5);
  EXPECT_THAT(Page(), HasCounts(10, 36));
}

TEST_F(SeriesTableTest, AnAnonymousAddressHasHalfOfTheSeries) {
  client_.user = "ANONYMOUS";
  Flood(10);
  EXPECT_THAT(Page(), HasCounts(10, 20));
  client_.address = "h2";
  Flood(1);
  EXPECT_THAT(Page(), HasCounts(12, 21));
}

TEST_F(SeriesTableTest, TheValuesOfInstancesAreBounded) {
  for (uint64_t instance = 0; instance < 101; ++instance) {
    client_.instance_id = Uuid(9, instance);
    Record("a_count", 1);
  }
  EXPECT_THAT(Page(), HasSample("a_count", 100));
  client_.user = "bob";
  Record("a_count", 1);
  EXPECT_THAT(Page(), HasCounts(2, 1));
  EXPECT_THAT(Page(10), HasCounts(0, 1));
  client_.user = "alice";
  Record("a_count", 1);
  EXPECT_THAT(Page(), HasSample("a_count", 1));
}

}  // namespace
}  // namespace dohle::server
