#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>

#include "absl/strings/cord.h"
#include "absl/strings/numbers.h"
#include "lib/base/error_cause.h"
#include "operator/k8s/client.h"
#include "operator/k8s/object.h"

namespace dohle::k8s {
namespace {

constexpr char kRetryAfterPayload[] = "dohle.dev/retry-after-ms";
constexpr char kPageTooLargePayload[] = "dohle.dev/page-too-large";
constexpr size_t kMaxStatusMessageBytes = 4096;
constexpr int64_t kMaxRetryAfterS = 3600;

StatusCode CodeOf(int http_code, std::string_view reason) {
  switch (http_code) {
    case 401:
      return StatusCode::kUnauthenticated;
    case 403:
      return StatusCode::kPermissionDenied;
    case 404:
      return StatusCode::kNotFound;
    case 408:
      return StatusCode::kDeadlineExceeded;
    case 409:
      return reason == "AlreadyExists" ? StatusCode::kAlreadyExists : StatusCode::kAborted;
    case 410:
      return StatusCode::kOutOfRange;
    case 412:
      return StatusCode::kFailedPrecondition;
    case 429:
      return StatusCode::kResourceExhausted;
    default:
      return http_code >= 400 && http_code < 500 ? StatusCode::kInvalidArgument : StatusCode::kUnavailable;
  }
}

bool RefusedByDisruptionBudget(const Json& body) {
  const Json* causes = Find(body, "details.causes");
  return causes != nullptr && causes->is_array() &&
         std::any_of(causes->begin(), causes->end(),
                     [](const Json& cause) { return FindString(cause, "reason") == "DisruptionBudget"; });
}

// Kubernetes distinguishes these refusals only by their wording, so no other code has to read its messages.
ErrorCause CauseOfRefusal(int http_code, std::string_view message) {
  const auto mentions = [&](std::string_view text) { return message.find(text) != std::string_view::npos; };
  if (http_code >= 500) {
    // The API server also uses the code 500 for mistakes in an applied object, such as a misspelled field.
    const bool is_mistake = http_code == 500 && !mentions("etcdserver") && !mentions("deadline exceeded");
    return is_mistake || mentions("webhook") ? ErrorCause::kRequestBlocked : ErrorCause::kOther;
  }
  if (mentions("metadata.name: Invalid value")) return ErrorCause::kInvalidName;
  if (mentions("is terminating") || mentions("is being terminated")) return ErrorCause::kParentTerminating;
  if (mentions("exceeded quota")) return ErrorCause::kQuotaExceeded;
  return mentions("does not support dry run") ? ErrorCause::kDryRunUnsupported : ErrorCause::kOther;
}

}  // namespace

std::optional<absl::Duration> RetryAfter(const Status& status) {
  const auto payload = status.GetPayload(kRetryAfterPayload);
  int64_t ms = 0;
  if (!payload || !absl::SimpleAtoi(std::string(*payload), &ms)) return std::nullopt;
  return absl::Milliseconds(ms);
}

Status WithRetryAfter(Status status, absl::Duration delay) {
  const std::string ms = std::to_string(absl::ToInt64Milliseconds(delay));
  status.SetPayload(kRetryAfterPayload, absl::Cord(absl::string_view(ms)));
  return status;
}

bool IsPageTooLarge(const Status& status) { return status.GetPayload(kPageTooLargePayload).has_value(); }

Status PageTooLargeError() {
  Status status = absl::UnavailableError("the objects of one page of the list take too much memory");
  status.SetPayload(kPageTooLargePayload, absl::Cord());
  return status;
}

Status StatusFromResponse(int http_code, const Json& body) {
  const bool is_status = FindString(body, "kind") == "Status";
  // The error event of a watch has no HTTP code, so use the code in its Status object.
  if (http_code == 0 && is_status)
    http_code = static_cast<int>(std::clamp<int64_t>(FindInt(body, "code", 0), 0, 999));
  if (http_code >= 200 && http_code < 300) return OkStatus();
  if (!is_status) {
    return MakeStatus(CodeOf(http_code, ""), CauseOfRefusal(http_code, ""),
                      "the API server responded with HTTP code {}", http_code);
  }
  const std::string reason = FindString(body, "reason");
  StatusCode code = CodeOf(http_code, reason);
  if (http_code == 429 && RefusedByDisruptionBudget(body)) code = StatusCode::kFailedPrecondition;
  const std::string message = FindString(body, "message", reason).substr(0, kMaxStatusMessageBytes);
  Status status = MakeStatus(code, CauseOfRefusal(http_code, message), "{} (HTTP code {}{}{})", message,
                             http_code, reason.empty() ? "" : ", ", reason);
  const int64_t retry_after_s = FindInt(body, "details.retryAfterSeconds", 0);
  if (retry_after_s <= 0) return status;
  return WithRetryAfter(std::move(status), absl::Seconds(std::min(retry_after_s, kMaxRetryAfterS)));
}

}  // namespace dohle::k8s
