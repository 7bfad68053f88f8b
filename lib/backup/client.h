// Sends requests about the backup through any broker to the active controller (see lib/kafka/private_request.h).
#pragma once

#include "lib/backup/messages.h"
#include "lib/kafka/client/cluster_client.h"

namespace dohle::backup {

// Call() returns kUnavailable with this message and with ErrorCause::kStillReading if it has stopped waiting.
inline constexpr std::string_view kStillReading = "The controller is still reading the backup.";

// Runs on the executor of `cluster`, and waits about 15 seconds for work in the store, which continues afterwards.
// Every request may be repeated, but kRestoreTopic starts again if its topic no longer exists. A
// successful response has the member that belongs to the operation. The errors include:
//   kUnavailable, kDeadlineExceeded  The controller or the store is unreachable or still busy. Try again.
//   kUnimplemented                   The active controller is Apache Kafka, or does not know the request.
//   kAlreadyExists                   The target topic exists, and does not stem from this request.
env::Task<StatusOr<Response>> Call(kafka::client::ClusterClient& cluster, Request request);

}  // namespace dohle::backup
