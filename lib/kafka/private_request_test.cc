#include "lib/kafka/private_request.h"

#include <gtest/gtest.h>

#include "lib/kafka/messages/alter_partition_response.h"

namespace dohle::kafka {
namespace {

// Nodes of different versions must understand each other during a rolling upgrade.
TEST(PrivateRequestTest, TheFramesNeverChange) {
  EXPECT_EQ(FramePrivateRequest(PrivateApi::kCatalog, "a").view(), std::string_view("\0a", 2));
  EXPECT_EQ(FramePrivateRequest(PrivateApi::kRounds, "a").view(), "\1a");
  EXPECT_EQ(FramePrivateRequest(PrivateApi::kRestoreReport, "a").view(), "\2a");
  EXPECT_EQ(FramePrivateRequest(PrivateApi::kLosses, "a").view(), "\3a");
  EXPECT_EQ(FramePrivateRequest(PrivateApi::kLinkReport, "a").view(), "\5a");
  EXPECT_EQ(FramePrivateRequest(PrivateApi::kLink, "a").view(), "\6a");
  EXPECT_EQ(FramePrivateRequest(PrivateApi::kBackup, "a").view(), "\7a");
}

TEST(PrivateRequestTest, AClientCanReachOnlyTheBackupAndTheLink) {
  for (int key = 0; key < 256; ++key) {
    const std::string frame = {static_cast<char>(key), '}'};
    std::string_view field = frame;
    const bool for_clients = key == 6 || key == 7;
    EXPECT_EQ(ParsePrivateRequest(PrivateRoute::kFromClient, &field) != nullptr, for_clients) << key;
    EXPECT_EQ(field, for_clients ? "}" : frame);
    field = frame;
    if (const PrivateApiInfo* info = ParsePrivateRequest(PrivateRoute::kFromNode, &field)) {
      EXPECT_EQ(info->permission, AclOperation::kClusterAction) << key;
      EXPECT_EQ(field, "}");
    }
  }
  std::string_view empty;
  EXPECT_EQ(ParsePrivateRequest(PrivateRoute::kFromNode, &empty), nullptr);
}

TEST(PrivateRequestTest, AnErrorKeepsItsCodeAndItsCause) {
  const Status error = MakeStatus(StatusCode::kNotFound, ErrorCause::kWrongArchive, "text");
  AlterPartitionResponse response;
  SetPrivateResult(error, &response);
  EXPECT_EQ(PrivateResultOf(PrivateApi::kCatalog, response).status(), error);
}

TEST(PrivateRequestTest, AMissingOrEmptyBodyIsNoResult) {
  AlterPartitionResponse response;
  EXPECT_TRUE(absl::IsUnimplemented(PrivateResultOf(PrivateApi::kCatalog, response).status()));
  response.private_response.emplace();
  EXPECT_TRUE(absl::IsUnimplemented(PrivateResultOf(PrivateApi::kCatalog, response).status()));
  SetPrivateResult(std::string("body"), &response);
  EXPECT_EQ(PrivateResultOf(PrivateApi::kCatalog, response).value_or(""), "body");
}

}  // namespace
}  // namespace dohle::kafka
