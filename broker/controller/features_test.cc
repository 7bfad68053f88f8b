#include "broker/controller/features.h"

#include "broker/controller/testing/test_cluster.h"
#include "broker/controller/testing/test_features.h"

namespace dohle::controller {
namespace {

using testing::TestCluster;

class FeaturesTest : public ::testing::Test {
 protected:
  // Applies `request` and returns its error message, or an empty string on success.
  std::string Update(const kafka::UpdateFeaturesRequest& request, const std::vector<NodeId>& voters = {},
                     const std::vector<NodeId>& observers = {}) {
    auto decision = UpdateFeatures(cluster.Context(), request, 1, {voters, observers});
    cluster.Replay(decision.records);
    if (decision.response.error_code == 0) return "";
    EXPECT_EQ(decision.response.error_code, kafka::ToCode(ErrorCode::kInvalidUpdateVersion));
    EXPECT_TRUE(decision.records.empty());
    return std::string(decision.response.error_message->view());
  }
  static metadata::BrokerRegistration Broker(int id, int16_t metadata_version) {
    metadata::BrokerRegistration broker;
    broker.id = NodeId(id);
    broker.features = metadata::BrokerSupportedFeatures();
    broker.features[std::string(metadata::kMetadataVersion)].max = metadata_version;
    return broker;
  }
  void RegisterController(int id, int16_t metadata_version) {
    metadata::ControllerRegistration controller;
    controller.id = NodeId(id);
    controller.features = metadata::BrokerSupportedFeatures();
    controller.features[std::string(metadata::kMetadataVersion)].max = metadata_version;
    cluster.Replay(metadata::ToRecord(controller));
  }

  static constexpr std::string_view kFailed =
      "The update failed for all features since the following feature had an error: ";
  TestCluster cluster{25, /*elr=*/false};
};

TEST_F(FeaturesTest, EveryBrokerMustSupportTheLevel) {
  cluster.AddBrokers({1, 2});
  cluster.Set(Broker(3, 28));
  EXPECT_EQ(
      Update(ToLevel(metadata::kMetadataVersion, 29)),
      std::string(kFailed) +
          "Invalid update version 29 for feature metadata.version. Broker 3 only supports versions 7-28");
  EXPECT_EQ(Update(ToLevel(metadata::kMetadataVersion, 28)), "");
  EXPECT_EQ(cluster.image().features.metadata_version(), 28);
}

TEST_F(FeaturesTest, EveryControllerMustSupportTheLevel) {
  RegisterController(101, 28);
  EXPECT_NE(Update(ToLevel(metadata::kMetadataVersion, 29), {NodeId(100), NodeId(101)}), "");
  EXPECT_EQ(Update(ToLevel(metadata::kMetadataVersion, 29), {NodeId(100)}, {NodeId(101)}),
            std::string(kFailed) +
                "Invalid update version 29 for feature metadata.version. Controller 101 "
                "only supports versions 7-28");
  EXPECT_EQ(Update(ToLevel(metadata::kMetadataVersion, 28), {NodeId(100), NodeId(101)}), "");
}

TEST_F(FeaturesTest, ControllerThatHasLeftDoesNotBlockAnUpgrade) {
  RegisterController(101, 30);
  EXPECT_EQ(Update(ToLevel(metadata::kMetadataVersion, 33), {NodeId(100)}), "");
}

TEST_F(FeaturesTest, RejectsUpdateIfVoterIsNotRegistered) {
  EXPECT_EQ(Update(ToLevel(metadata::kMetadataVersion, 28), {NodeId(100), NodeId(101)}),
            std::string(kFailed) +
                "Invalid update version 28 for feature metadata.version. controller 101 has "
                "not registered, and may not support this feature");
  // Controllers do not register below 3.7-IV0.
  cluster.SetFeature(metadata::kMetadataVersion, 14);
  EXPECT_EQ(Update(ToLevel(metadata::kMetadataVersion, 28), {NodeId(100), NodeId(101)}), "");
}

TEST_F(FeaturesTest, AllOrNothing) {
  auto request = ToLevel(metadata::kMetadataVersion, 28);
  auto& other = request.feature_updates.emplace_back();
  other.feature = "unheard.of";
  other.max_version_level = 3;
  other.upgrade_type = 1;
  EXPECT_NE(Update(request), "");
  EXPECT_EQ(cluster.image().features.metadata_version(), 25);
}

}  // namespace
}  // namespace dohle::controller
