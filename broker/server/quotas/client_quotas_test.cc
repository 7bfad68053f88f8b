#include "broker/server/quotas/client_quotas.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace dohle::server {
namespace {

using enum QuotaKind;

class ClientQuotasTest : public testing::Test, public env::Clock {
 protected:
  int64_t WallTimeMs() const override { return 0; }
  env::MonotonicTime Now() const override { return now_; }

  void Set(std::string_view type, std::optional<std::string_view> name, std::string_view key, double value) {
    table_.Set({kafka::QuotaEntity::value_type(type, name)}, key, value);
    quotas_.SetTable(table_);
  }
  std::shared_ptr<RequestQuota> Request(std::string_view user, std::string_view client_id) {
    return quotas_.ForRequest(std::array{kProduce, kFetch, kRequestTime, kMutations}, user, client_id);
  }
  int64_t ProduceDelayMs(std::string_view user, std::string_view client_id, size_t bytes) {
    const auto quota = Request(user, client_id);
    quota->ChargeProduce(bytes);
    return absl::ToInt64Milliseconds(quota->throttle_time());
  }

  env::MonotonicTime now_;
  metrics::Registry registry_;
  QuotaTable table_;
  ClientQuotas quotas_{{}, {}, *this, registry_};
};

TEST_F(ClientQuotasTest, AUserSharesItsLimitAndAChangeKeepsTheUsage) {
  EXPECT_FALSE(quotas_.limits_requests());
  Set("user", "alice", "producer_byte_rate", 100);
  EXPECT_TRUE(quotas_.limits_requests());
  EXPECT_EQ(Request("bob", "a"), nullptr);
  EXPECT_EQ(ProduceDelayMs("alice", "a", 1000), 0);
  EXPECT_EQ(ProduceDelayMs("alice", "b", 200), 2000);
  Set("user", "alice", "producer_byte_rate", 50);
  EXPECT_EQ(ProduceDelayMs("alice", "c", 0), 14'000);
}

TEST_F(ClientQuotasTest, AFloodOfClientIdsIsBoundedAndSparesTheSensorsOfUsers) {
  Set("user", "alice", "producer_byte_rate", 100);
  Set("client-id", std::nullopt, "producer_byte_rate", 100);
  EXPECT_EQ(ProduceDelayMs("alice", "a", 1100), 1000);
  EXPECT_EQ(ProduceDelayMs("bob", "first", 1100), 1000);
  const std::string prefix(300, 'x');
  for (size_t i = 0; i < kMaxSensorsPerPool; ++i)
    ASSERT_EQ(ProduceDelayMs("bob", prefix + std::to_string(i), 1000), 0);
  EXPECT_EQ(ProduceDelayMs("alice", "a", 0), 1000);
  EXPECT_EQ(ProduceDelayMs("bob", "first", 0), 0);
  const std::string text = registry_.Collect(0);
  EXPECT_LT(static_cast<size_t>(std::ranges::count(text, '\n')), 2 * kMaxExportedSensorsPerPool + 50);
  EXPECT_EQ(text.find(prefix), std::string::npos);
  now_ = now_ + kSensorExpiry;
  quotas_.OnApplied();
  EXPECT_EQ(registry_.Collect(0).find("client_id="), std::string::npos);
}

TEST_F(ClientQuotasTest, AWithheldFetchDoesNotCount) {
  Set("user", "alice", "consumer_byte_rate", 100);
  EXPECT_EQ(Request("alice", "")->MaxFetchBytes(), 1000);
  EXPECT_TRUE(Request("alice", "")->ChargeFetch(600));
  EXPECT_FALSE(Request("alice", "")->ChargeFetch(600));
  EXPECT_TRUE(Request("alice", "")->ChargeFetch(400));
}

TEST_F(ClientQuotasTest, TheRequestQuotaDelaysForOneWindowAtMost) {
  Set("user", "alice", "request_percentage", 1);
  const auto quota = Request("alice", "");
  quota->ChargeRequestTime(absl::Seconds(5));
  EXPECT_EQ(quota->throttle_time(), absl::Seconds(1));
}

TEST_F(ClientQuotasTest, MutationsMayOverdrawOnceAndFailuresAreRefunded) {
  Set("user", "alice", "controller_mutation_rate", 1);
  auto quota = Request("alice", "");
  EXPECT_TRUE(quota->ChargeMutation(1000, true));
  quota->SettleMutations(1000);
  EXPECT_TRUE(quota->ChargeMutation(16, true));
  quota->SettleMutations(0);
  EXPECT_EQ(quota->throttle_time(), absl::ZeroDuration());
  EXPECT_FALSE(quota->ChargeMutation(1, true));
  EXPECT_TRUE(quota->ChargeMutation(1, false));
  quota->SettleMutations(0);
  EXPECT_EQ(quota->throttle_time(), absl::Seconds(6));
}

TEST_F(ClientQuotasTest, EachAddressHasItsOwnConnectionRate) {
  Set("ip", std::nullopt, "connection_creation_rate", 1);
  EXPECT_FALSE(quotas_.limits_requests());
  for (int i = 0; i < 10; ++i) EXPECT_EQ(quotas_.AdmitConnection("10.0.0.1"), absl::ZeroDuration());
  EXPECT_EQ(quotas_.AdmitConnection("10.0.0.1"), absl::Seconds(1));
  EXPECT_EQ(quotas_.AdmitConnection("10.0.0.2"), absl::ZeroDuration());
}

TEST(SensorLabelTest, EncodesWhatIsNotPrintable) { EXPECT_EQ(SensorLabel("a%\xff\n"), "a%25%FF%0A"); }

}  // namespace
}  // namespace dohle::server
