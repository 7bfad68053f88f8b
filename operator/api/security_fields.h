// Describes and validates the fields in security.h. See fields.h for how descriptions work. The functions are
// pure and may be called on any thread.
#pragma once

#include <string_view>
#include <vector>

#include "operator/api/field_error.h"
#include "operator/api/fields.h"

namespace dohle::api {

// Each function describes fields that are direct members of the given object.
void DescribeListenerSecurity(FieldVisitor& v, Listener& listener);
void DescribeSecurity(FieldVisitor& v, ClusterSpec& spec);
void DescribeSecurityStatus(FieldVisitor& v, ClusterStatus& status);

// Appends the errors in the security settings that do not depend on the state of the cluster.
void CheckSecurity(const ClusterSpec& spec, std::vector<FieldError>& errors);
// Returns the errors that `spec` has only if its nodes use internal TLS, or only if they do not. Decoding
// applies them if spec.internalTls is set. Otherwise the reconciler decides which of them applies.
std::vector<FieldError> CheckWithInternalTls(const ClusterSpec& spec);
std::vector<FieldError> CheckWithoutInternalTls(const ClusterSpec& spec);

// Returns true if the listener has neither TLS nor authentication.
inline bool IsPlaintext(const Listener& listener) { return !listener.tls && !listener.authentication; }
// Returns the first plaintext listener of type Internal, or null. Brokers without internal TLS connect to each
// other through it.
const Listener* FirstPlaintextListener(const ClusterSpec& spec);

// Return the spelling in a manifest or a status.
std::string_view Name(AuthenticationType type);
std::string_view Name(InternalTlsStage stage);

}  // namespace dohle::api
