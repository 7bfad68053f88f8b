#include "broker/controller/api_error.h"

namespace dohle::controller {
namespace {

// Returns the message from org.apache.kafka.common.protocol.Errors in Kafka 4.4.0. Only the errors for which
// the controller has no message of its own are listed.
std::string_view StandardMessage(ErrorCode error) {
  switch (error) {
    case ErrorCode::kUnknownTopicOrPartition:
      return "This server does not host this topic-partition.";
    case ErrorCode::kUnknownTopicId:
      return "This server does not host this topic ID.";
    case ErrorCode::kPreferredLeaderNotAvailable:
      return "The preferred leader was not available.";
    case ErrorCode::kEligibleLeadersNotAvailable:
      return "Eligible topic partition leaders are not available.";
    case ErrorCode::kElectionNotNeeded:
      return "Leader election not needed for topic partition.";
    default:
      return "";
  }
}

}  // namespace

ApiError::ApiError(ErrorCode error) : code(error) {
  if (const std::string_view standard = StandardMessage(error); !standard.empty()) message = standard;
}

std::string FitErrorMessage(std::string_view message) {
  if (message.size() <= INT16_MAX) return std::string(message);
  size_t size = INT16_MAX;
  // The cut must not split a UTF-8 character.
  while (size > 0 && (static_cast<unsigned char>(message[size]) & 0xC0) == 0x80) --size;
  return std::string(message.substr(0, size));
}

}  // namespace dohle::controller
