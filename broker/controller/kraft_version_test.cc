// Tests UpdateFeatures for kraft.version, which the metadata log raises itself.
#include "broker/controller/features.h"
#include "broker/controller/testing/test_cluster.h"
#include "broker/controller/testing/test_features.h"

namespace dohle::controller {
namespace {

TEST(KraftVersion, IsRaisedOnlyByUpgradeToHigherLevel) {
  metadata::MetadataImage image;
  const auto raised = [&](int16_t level, int8_t type = 1) {
    return KraftVersionToRaise(image, ToLevel(metadata::kKraftVersion, level, type), 1);
  };
  EXPECT_EQ(raised(1), 1);
  EXPECT_EQ(raised(0), std::nullopt);
  EXPECT_EQ(raised(1, 2), std::nullopt) << "this is not an upgrade";
  EXPECT_EQ(KraftVersionToRaise(image, ToLevel(metadata::kMetadataVersion, 28), 1), std::nullopt);
  image.features.kraft_version = 1;
  EXPECT_EQ(raised(1), std::nullopt);
}

TEST(KraftVersion, RefusalContainsReason) {
  const auto refused = KraftVersionRefusal(1, Status(StatusCode::kFailedPrecondition, "Not yet."));
  EXPECT_EQ(refused.error_code, kafka::ToCode(ErrorCode::kInvalidUpdateVersion));
  EXPECT_EQ(refused.error_message->view(), "Invalid update version 1 for feature kraft.version. Not yet.");
  const auto late = KraftVersionRefusal(1, Status(StatusCode::kDeadlineExceeded, "late"));
  EXPECT_EQ(late.error_code, kafka::ToCode(ErrorCode::kRequestTimedOut));
}

}  // namespace
}  // namespace dohle::controller
