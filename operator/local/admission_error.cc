#include "operator/local/admission_error.h"

#include <nlohmann/json.hpp>

#include "absl/strings/cord.h"

namespace dohle::local {
namespace {

constexpr const char* kPayload = "dohle.dev/field-faults";

std::string Text(const AdmissionError& error) {
  return error.path.empty() ? error.message : error.path + ": " + error.message;
}

}  // namespace

Status StatusOf(const std::vector<AdmissionError>& errors) {
  if (errors.empty()) return OkStatus();
  std::string message;
  nlohmann::json payload = nlohmann::json::array();
  for (const AdmissionError& error : errors) {
    if (payload.size() == kMaxAdmissionErrors) break;
    if (!message.empty()) message += ", ";
    message += Text(error);
    payload.push_back({error.path, error.message});
  }
  if (errors.size() > kMaxAdmissionErrors)
    message += fmt::format(", and {} more", errors.size() - kMaxAdmissionErrors);
  Status status(StatusCode::kInvalidArgument, errors.size() == 1 ? message : "[" + message + "]");
  const std::string text = payload.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  // Construct the Cord from a view. Clang mangles the constructor from std::string differently from GCC,
  // which built Abseil.
  status.SetPayload(kPayload, absl::Cord(absl::string_view(text.data(), text.size())));
  return status;
}

std::vector<AdmissionError> AdmissionErrorsOf(const Status& status) {
  std::vector<AdmissionError> errors;
  const auto payload = status.GetPayload(kPayload);
  if (!payload.has_value()) return errors;
  const nlohmann::json list = nlohmann::json::parse(std::string(*payload), nullptr, false);
  if (!list.is_array()) return errors;
  for (const nlohmann::json& item : list)
    errors.push_back({item[0].get<std::string>(), item[1].get<std::string>()});
  return errors;
}

}  // namespace dohle::local
