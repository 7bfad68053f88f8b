#include "lib/base/error_cause.h"

#include <gtest/gtest.h>

namespace dohle {
namespace {

TEST(ErrorCauseTest, SurvivesAChangeOfTheMessage) {
  const Status error = MakeStatus(StatusCode::kUnavailable, ErrorCause::kTlsAlert, "alert {}", 1);
  const Status reworded = WithMessage(error, "other");
  EXPECT_EQ(reworded.code(), StatusCode::kUnavailable);
  EXPECT_EQ(Message(reworded), "other");
  EXPECT_EQ(CauseOf(reworded), ErrorCause::kTlsAlert);
  EXPECT_EQ(WithCause(reworded, ErrorCause::kOther), UnavailableError("other"));
}

TEST(ErrorCauseTest, SuccessHasNoCause) {
  EXPECT_EQ(CauseOf(WithCause(OkStatus(), ErrorCause::kTlsAlert)), ErrorCause::kOther);
  EXPECT_EQ(WithMessage(OkStatus(), "other"), OkStatus());
}

}  // namespace
}  // namespace dohle
