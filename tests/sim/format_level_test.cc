// Follows an upgrade between two releases that support different levels of Dohle's own formats.

#include "broker/format/format_level.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/kafka/messages/update_features_request.h"
#include "lib/kafka/messages/update_features_response.h"
#include "tests/sim/directed_run.h"

namespace dohle::sim {
namespace {

using ::testing::HasSubstr;

constexpr int16_t kOlderRelease = kafka::kMaxFormatLevel;
constexpr int16_t kNewerRelease = kafka::kMaxFormatLevel + 1;

class FormatUpgradeTest : public ::testing::Test {
 protected:
  // Restarts a node as `release`, and then writes a record.
  void Install(size_t i, int16_t release) {
    run_.cluster.SetMaxFormatLevel(i, release);
    run_.cluster.RestartCleanly(i, absl::Seconds(1));
    ASSERT_TRUE(run_.cluster.RunUntil([&] { return !run_.cluster.running(i); }, DirectedRun::kStepTimeout));
    ASSERT_EQ(run_.AwaitInSync(), OkStatus());
    const int64_t before = run_.last_offset;
    ASSERT_EQ(run_.Retry([this] { return run_.Write(); }), OkStatus());
    EXPECT_GT(run_.last_offset, before);
  }

  env::Task<Status> RequestLevel(int16_t level, std::string* refusal) {
    kafka::UpdateFeaturesRequest request;
    auto& update = request.feature_updates.emplace_back();
    update.feature = kafka::Text::Copy(kafka::kFormatFeature);
    update.max_version_level = level;
    // An upgrade, or an unsafe downgrade.
    update.upgrade_type = level == kNewerRelease ? int8_t{1} : int8_t{3};
    const auto response =
        co_await run_.client.Call<kafka::UpdateFeaturesResponse>(RequestTarget::Any(), std::move(request), 1);
    if (!response.ok()) co_return response.status();
    const kafka::ErrorCode error = kafka::ErrorFromCode(response->message.error_code);
    if (error == kafka::ErrorCode::kNone) co_return OkStatus();
    if (error != kafka::ErrorCode::kInvalidUpdateVersion)
      co_return UnavailableError("{}", kafka::Name(error));
    *refusal = response->message.error_message->view();
    co_return OkStatus();
  }
  // Returns the controller's refusal, or an empty string.
  std::string SetLevel(int16_t level) {
    std::string refusal;
    EXPECT_EQ(run_.Retry([&] { return RequestLevel(level, &refusal); }), OkStatus());
    run_.world.RunFor(absl::Seconds(2));
    return refusal;
  }

  bool AcceptsOlderRelease(size_t i) {
    return CheckFormatLevel(run_.cluster.node(i).env().file_system, {"/data"}, kOlderRelease).ok();
  }

  DirectedRun run_{1};
};

TEST_F(FormatUpgradeTest, CanBeRolledBackUntilTheLevelIsRaised) {
  ASSERT_EQ(run_.Start(), OkStatus());
  for (const int16_t release : {kNewerRelease, kOlderRelease}) {
    for (size_t i = 0; i < 3; ++i) {
      EXPECT_TRUE(AcceptsOlderRelease(i));
      Install(i, release);
    }
  }
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_THAT(SetLevel(kNewerRelease), HasSubstr("support")) << "an older node remains";
    Install(i, kNewerRelease);
  }
  EXPECT_EQ(SetLevel(kNewerRelease), "");
  EXPECT_THAT(SetLevel(kOlderRelease), HasSubstr("cannot be lowered"));

  for (size_t i = 0; i < 3; ++i) EXPECT_FALSE(AcceptsOlderRelease(i));
  run_.cluster.Crash(0, env::SimNode::CrashKind::kPower);
  run_.cluster.SetMaxFormatLevel(0, kOlderRelease);
  run_.cluster.Start(0);
  run_.world.RunFor(absl::Seconds(2));
  EXPECT_THAT(std::string(Message(run_.cluster.start_result(0).value_or(OkStatus()))),
              HasSubstr("A newer version of Dohle has written /data"));
  run_.cluster.SetMaxFormatLevel(0, kNewerRelease);
  ASSERT_EQ(run_.AwaitInSync(), OkStatus());
  Install(1, kNewerRelease);
}

// The node has confirmed the level, but has been rolled back before it could store it.
TEST_F(FormatUpgradeTest, AnOlderNodeThatHasMissedTheNewLevelDoesNotServe) {
  for (size_t i = 0; i < 3; ++i) run_.cluster.SetMaxFormatLevel(i, kNewerRelease);
  ASSERT_EQ(run_.Start(), OkStatus());
  run_.world.RunFor(absl::Seconds(2));
  run_.cluster.Crash(0, env::SimNode::CrashKind::kProcess);
  EXPECT_EQ(SetLevel(kNewerRelease), "");
  run_.cluster.SetMaxFormatLevel(0, kOlderRelease);
  run_.cluster.Start(0);
  EXPECT_FALSE(run_.cluster.RunUntil([this] { return run_.cluster.serving(0); }, absl::Seconds(20)));
  run_.cluster.SetMaxFormatLevel(0, kNewerRelease);
  ASSERT_EQ(run_.AwaitInSync(), OkStatus());
  EXPECT_FALSE(AcceptsOlderRelease(0));
}

}  // namespace
}  // namespace dohle::sim
