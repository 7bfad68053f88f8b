#include "cli/link/broker_differences.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dohle::cli {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST(BrokerDifferences, NamesWhatAClientWouldNoticeUntilTheAdviceIsFollowed) {
  for (const auto& [name, value] : BrokerValues{{"auto.create.topics.enable", "false"},
                                                {"group.max.session.timeout.ms", "3600000"},
                                                {"group.min.session.timeout.ms", "1000"},
                                                {"group.share.delivery.count.limit", "9"},
                                                {"log.retention.ms", "-1"},
                                                {"message.max.bytes", "9000000"},
                                                {"num.partitions", "6"},
                                                {"transaction.max.timeout.ms", "3600000"}}) {
    BrokerValues source = DefaultBrokerValues();
    source[name] = value;
    EXPECT_THAT(BrokerDifferences(source, DefaultBrokerValues()), ElementsAre(HasSubstr(name + "=" + value)));
    EXPECT_THAT(BrokerDifferences(source, source), IsEmpty());
  }
}

TEST(BrokerDifferences, IgnoresStricterLimitsAndInternalSettings) {
  const BrokerValues source = {{"group.coordinator.rebalance.protocols", "classic"},
                               {"group.coordinator.threads", "1"},
                               {"group.min.session.timeout.ms", "9000"},
                               {"log.dirs", "/data"},
                               {"log.retention.minutes", "10080"},
                               {"transaction.max.timeout.ms", "1000"},
                               {"zookeeper.connect", "zookeeper:2181"}};
  EXPECT_THAT(BrokerDifferences(source, DefaultBrokerValues()), IsEmpty());
}

TEST(BrokerDifferences, DoesNotAdviseAValueThatDohleRefuses) {
  EXPECT_THAT(BrokerDifferences({{"transaction.two.phase.commit.enable", "true"}}, DefaultBrokerValues()),
              ElementsAre(HasSubstr("does not support")));
}

}  // namespace
}  // namespace dohle::cli
