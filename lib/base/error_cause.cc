#include "lib/base/error_cause.h"

#include <string>

#include "absl/strings/cord.h"
#include "lib/base/parse_number.h"

namespace dohle {
namespace {

constexpr char kErrorCausePayload[] = "dohle/cause";

}  // namespace

Status WithCause(Status status, ErrorCause cause) {
  if (cause == ErrorCause::kOther) {
    status.ErasePayload(kErrorCausePayload);
    return status;
  }
  // The Cord is constructed from a view, because Clang and GCC mangle its constructor from std::string differently.
  const std::string number = std::to_string(static_cast<int>(cause));
  status.SetPayload(kErrorCausePayload, absl::Cord(absl::string_view(number)));
  return status;
}

ErrorCause CauseOf(const Status& status) {
  const auto payload = status.GetPayload(kErrorCausePayload);
  if (!payload) return ErrorCause::kOther;
  return static_cast<ErrorCause>(ParseNumber<int16_t>(std::string(*payload)).value_or(0));
}

Status WithMessage(const Status& status, std::string_view message) {
  Status result(status.code(), absl::string_view(message.data(), message.size()));
  status.ForEachPayload(
      [&result](absl::string_view type, const absl::Cord& payload) { result.SetPayload(type, payload); });
  return result;
}

}  // namespace dohle
