// Authorizes the requests to an object store. The functions are pure. libcurl's own signer is not used,
// because each of the versions in Debian and Ubuntu signs some queries or headers wrongly.
#pragma once

#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "lib/object_store/credentials.h"
#include "lib/object_store/dialect.h"
#include "lib/object_store/http.h"

namespace dohle::object_store {

// Adds a token, Azure's Shared Key signature, or Amazon's or Google's signature of version 4 to `request`.
// The latter covers all headers, including the checksum. It covers the body only if the request already has
// the header with its SHA-256.
void Authorize(const Bucket& bucket, const Credential& credential, absl::Time now, HttpRequest& request);

// Returns the text that Azure's Shared Key scheme signs.
std::string AzureStringToSign(std::string_view account, const HttpRequest& request);

}  // namespace dohle::object_store
