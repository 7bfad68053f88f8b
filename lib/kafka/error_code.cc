#include "lib/kafka/error_code.h"

namespace dohle::kafka {
namespace {

constexpr ErrorInfo kErrors[] = {
#define DOHLE_KAFKA_ERROR(enumerator, code, name, retriable) {ErrorCode::enumerator, name, retriable},
#include "lib/kafka/error_codes.inc"
#undef DOHLE_KAFKA_ERROR
};

const ErrorInfo* Find(int16_t code) {
  // The codes are consecutive, so a code can be used as an index.
  const auto index = static_cast<size_t>(code - ToCode(kErrors[0].code));
  return index < std::size(kErrors) ? &kErrors[index] : nullptr;
}

}  // namespace

ErrorCode ErrorFromCode(int16_t code) {
  const ErrorInfo* found = Find(code);
  return found != nullptr ? found->code : ErrorCode::kUnknownServerError;
}

std::string_view Name(ErrorCode error) {
  const ErrorInfo* found = Find(ToCode(error));
  return found != nullptr ? found->name : "UNKNOWN_SERVER_ERROR";
}

bool IsRetriable(ErrorCode error) {
  const ErrorInfo* found = Find(ToCode(error));
  return found != nullptr && found->retriable;
}

std::span<const ErrorInfo> AllErrors() { return kErrors; }

}  // namespace dohle::kafka
