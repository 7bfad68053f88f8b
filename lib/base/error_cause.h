// Attaches a typed cause to a Status, so that a caller never has to recognise an error by its text. The status code
// determines the general reaction, and the cause identifies the few errors that some caller treats specially. The
// functions are pure.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "lib/base/status.h"

namespace dohle {

// The values are sent between programs, so new ones must be appended. A receiver may not know a value.
enum class ErrorCause : int16_t {
  kOther,
  kTakeoverNeedsConsent,  // A restore would take over an archive, and the user has not named its owner.
  kForeignOwner,          // Another cluster, or a copy of this one, owns the archive.
  kWrongArchive,          // The bucket does not hold the archive that the cluster's metadata describes.
  kUnsafeStore,           // The object store ignores conditional writes.
  kStillReading,     // The controller has not finished a request about the backup, and continues with it.
  kNoQuorumLeader,   // A broker responds, but cannot confirm that the metadata quorum has a leader.
  kUnresolvedName,   // The lookup of a host name has failed or timed out.
  kPodUnreachable,   // The tool cannot reach a Pod through Kubernetes.
  kTlsAlert,         // The peer has ended a TLS handshake with an alert.
  kCertificateHost,  // The peer's certificate does not list its host.
  kCertificateTime,  // The peer's certificate has expired, or is not valid yet.
  kCertificateUntrusted,  // The peer's certificate was rejected for another reason.
  kListenerWithoutSasl,   // The server has refused the SASL handshake itself.
  kMechanismDisabled,     // The server has not enabled the client's SASL mechanism.
  kNamesAction,           // The message of the tool already names the action that has failed.
  kOversizedResponse,     // The API server has served a request, but its object is too large to be parsed.
  kSlowHandshake,  // The peer has accepted a connection, but the TLS handshake or the login has timed out.
  kRestartForRecovery,  // A node stops in order to start again with a recovered quorum.
  kQuotaExceeded,       // A ResourceQuota has refused an object.
  kDryRunUnsupported,   // An admission webhook does not support dry runs.
  kInvalidName,         // The API server has refused the name of an object.
  kParentTerminating,   // The namespace or the CRD of a new object is being deleted.
  kRequestBlocked,      // A webhook or the object itself causes a server error, so a retry will fail too.
};

// Returns `status` with `cause` instead of any earlier cause. An OK status stays unchanged.
Status WithCause(Status status, ErrorCause cause);
// Returns kOther if `status` is OK or has no cause.
ErrorCause CauseOf(const Status& status);

// Returns `status` with another message, but with the same code, cause and other payloads.
Status WithMessage(const Status& status, std::string_view message);

// Returns a status with a cause and a formatted message.
template <typename... Args>
Status MakeStatus(StatusCode code, ErrorCause cause, fmt::format_string<Args...> format, Args&&... args) {
  return WithCause(Status(code, fmt::format(format, std::forward<Args>(args)...)), cause);
}

}  // namespace dohle
