#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "lib/base/error_cause.h"
#include "operator/k8s/client.h"

namespace dohle::k8s {
namespace {

using ::testing::HasSubstr;

Json StatusObject(int code, const std::string& reason, Json details = Json::object()) {
  return {{"kind", "Status"},    {"apiVersion", "v1"},
          {"status", "Failure"}, {"message", "what went wrong"},
          {"reason", reason},    {"details", std::move(details)},
          {"code", code}};
}

TEST(StatusTest, MapsCodesAndReasons) {
  const struct {
    int http_code;
    const char* reason;
    StatusCode wanted;
  } cases[] = {
      {400, "BadRequest", StatusCode::kInvalidArgument},
      {401, "Unauthorized", StatusCode::kUnauthenticated},
      {403, "Forbidden", StatusCode::kPermissionDenied},
      {404, "NotFound", StatusCode::kNotFound},
      {409, "AlreadyExists", StatusCode::kAlreadyExists},
      {409, "Conflict", StatusCode::kAborted},
      {410, "Expired", StatusCode::kOutOfRange},
      {422, "Invalid", StatusCode::kInvalidArgument},
      {429, "TooManyRequests", StatusCode::kResourceExhausted},
      {500, "InternalError", StatusCode::kUnavailable},
      {503, "ServiceUnavailable", StatusCode::kUnavailable},
      {504, "Timeout", StatusCode::kUnavailable},
      {302, "", StatusCode::kUnavailable},
  };
  for (const auto& c : cases) {
    const Status with_body = StatusFromResponse(c.http_code, StatusObject(c.http_code, c.reason));
    EXPECT_EQ(with_body.code(), c.wanted) << c.http_code << " " << c.reason;
    EXPECT_THAT(std::string(Message(with_body)), HasSubstr("what went wrong"));
    // In the error event of a watch, the code is in the Status object.
    EXPECT_EQ(StatusFromResponse(0, StatusObject(c.http_code, c.reason)).code(), c.wanted);
    if (std::string_view(c.reason) == "AlreadyExists") continue;
    EXPECT_EQ(StatusFromResponse(c.http_code, Json("<html>")).code(), c.wanted) << c.http_code;
  }
  EXPECT_TRUE(StatusFromResponse(200, Json()).ok());
  EXPECT_TRUE(StatusFromResponse(201, Json::object()).ok());
  EXPECT_EQ(StatusFromResponse(0, Json()).code(), StatusCode::kUnavailable);
}

TEST(StatusTest, CarriesRetryDelay) {
  const Status status =
      StatusFromResponse(429, StatusObject(429, "TooManyRequests", {{"retryAfterSeconds", 7}}));
  EXPECT_EQ(RetryAfter(status), absl::Seconds(7));
  EXPECT_EQ(RetryAfter(StatusFromResponse(429, StatusObject(429, "TooManyRequests"))), std::nullopt);
  EXPECT_EQ(RetryAfter(OkStatus()), std::nullopt);
  EXPECT_EQ(RetryAfter(WithRetryAfter(status, absl::Milliseconds(1500))), absl::Milliseconds(1500));
  EXPECT_EQ(
      RetryAfter(StatusFromResponse(503, StatusObject(503, "x", {{"retryAfterSeconds", int64_t{1} << 60}}))),
      absl::Hours(1));
}

TEST(StatusTest, DistinguishesDisruptionBudgetFromOverload) {
  const Json details = {{"causes", {{{"reason", "DisruptionBudget"}, {"message", "needs 2 healthy pods"}}}}};
  EXPECT_EQ(StatusFromResponse(429, StatusObject(429, "TooManyRequests", details)).code(),
            StatusCode::kFailedPrecondition);
}

TEST(StatusTest, DerivesTheCauseFromTheWordingOfKubernetes) {
  const struct {
    int http_code;
    const char* message;
    ErrorCause wanted;
  } cases[] = {
      {422, R"(Topic "a_b" is invalid: metadata.name: Invalid value: "a_b")", ErrorCause::kInvalidName},
      {405, "create not allowed while custom resource definition is terminating",
       ErrorCause::kParentTerminating},
      {403, "unable to create new content in namespace a because it is being terminated",
       ErrorCause::kParentTerminating},
      {403, R"(pods "a" is forbidden: exceeded quota: one)", ErrorCause::kQuotaExceeded},
      {400, R"(admission webhook "a" does not support dry run)", ErrorCause::kDryRunUnsupported},
      {400, R"(admission webhook "a" denied the request)", ErrorCause::kOther},
      {500, R"(failed calling webhook "a": context deadline exceeded)", ErrorCause::kRequestBlocked},
      {500, "failed to create typed patch object: field not declared in schema", ErrorCause::kRequestBlocked},
      {500, "etcdserver: request timed out", ErrorCause::kOther},
      {503, "the server is currently unable to handle the request", ErrorCause::kOther},
  };
  for (const auto& c : cases) {
    Json body = StatusObject(c.http_code, "");
    body["message"] = c.message;
    EXPECT_EQ(CauseOf(StatusFromResponse(c.http_code, body)), c.wanted) << c.message;
  }
}

TEST(StatusTest, BoundsTheMessage) {
  Json body = StatusObject(422, "Invalid");
  body["message"] = std::string(1000000, 'x');
  EXPECT_LT(Message(StatusFromResponse(422, body)).size(), 5000u);
}

}  // namespace
}  // namespace dohle::k8s
