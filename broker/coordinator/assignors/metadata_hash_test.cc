// The expected values were computed by org.apache.kafka.coordinator.group.Utils of Apache Kafka 4.3.1.

#include "broker/coordinator/assignors/metadata_hash.h"

#include <gtest/gtest.h>

namespace dohle::coordinator {
namespace {

constexpr int64_t kHashOfT1 = 1329535769146670413;
constexpr int64_t kHashOfOrders = 2899434428349747715;

TopicId HashedTopicId() { return *Uuid::Parse("tcyMQkGmTOu7tPth9B7_3w"); }

TEST(MetadataHashTest, HashesATopicWithoutRacks) {
  EXPECT_EQ(HashTopic(HashedTopicId(), "t1", 4, [](int32_t, std::vector<std::string_view>&) {}), kHashOfT1);
}

TEST(MetadataHashTest, SortsAndEncodesRacksAsJavaDoes) {
  // U+1F600 precedes U+FF21 in UTF-16, but follows it in UTF-8.
  const auto racks_of = [](int32_t partition, std::vector<std::string_view>& racks) {
    if (partition % 2 == 0) racks = {"z\u00fcrich", "\uff21", "\U0001f600", "a", "a"};
  };
  EXPECT_EQ(HashTopic(HashedTopicId(), "orders", 100, racks_of), kHashOfOrders);
}

TEST(MetadataHashTest, CombinesTopicsInTheOrderOfTheirNames) {
  EXPECT_EQ(HashGroupTopics({}), 0);
  EXPECT_EQ(HashGroupTopics({{"t1", kHashOfT1}}), 2845171732207067169);
  EXPECT_EQ(HashGroupTopics({{"t1", kHashOfT1}, {"orders", kHashOfOrders}}), 6697239573965806388);
}

}  // namespace
}  // namespace dohle::coordinator
