// Selects and parses the credentials for an object store. All functions are pure, and credential_cache.h
// performs their effects. No error message contains a secret.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "lib/base/status.h"
#include "lib/object_store/http.h"
#include "lib/object_store/open.h"
#include "lib/object_store/url.h"

namespace dohle::object_store {

struct Credential {
  enum class Kind { kAccessKey, kBearerToken, kAzureSharedKey, kAzureSas };

  Kind kind = Kind::kAccessKey;
  std::string secret;  // The key or the token. Azure's shared key is already decoded.
  // These two belong to kAccessKey.
  std::string key_id;
  std::string session_token;
  absl::Duration lifetime = absl::InfiniteDuration();  // It counts from the time of receipt.
  std::string origin;                                  // It names the credential in error messages.
};

// Returns the static credential among `variables`, which `origin` describes. Returns kNotFound if there is
// none, and kPermissionDenied if it is incomplete or malformed.
StatusOr<Credential> FindStaticCredential(Scheme scheme, const Variables& variables, std::string_view origin);

// A service of the platform that issues temporary credentials to a workload.
struct IdentityService {
  enum class Kind { kEksPodIdentity, kAwsWebIdentity, kGoogleMetadata, kAzureFederation };

  Kind kind;
  std::string name;
  std::string url;
  std::string token_file;  // The file with the service account's token. It may be empty.
  Fields form;             // The parameters of a POST request, except for the token.
};

// Returns the service that the environment variables announce. `region` is the bucket's.
std::optional<IdentityService> FindIdentityService(Scheme scheme, const Variables& environment,
                                                   std::string_view region);
// Returns the request for a credential. `token` is the content of the service's token file.
StatusOr<HttpRequest> IdentityRequest(const IdentityService& service, const std::string& token);
// Returns kPermissionDenied if the service has refused the request, and kUnavailable for other failures.
StatusOr<Credential> ParseIdentityResponse(const IdentityService& service, const HttpResponse& response,
                                           absl::Time now);

// Returns the regional host of one of Amazon's services, such as "s3".
std::string AwsHost(std::string_view service, std::string_view region);

}  // namespace dohle::object_store
