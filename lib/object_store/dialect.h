// Translates between the operations of object_store.h and the HTTP APIs of Amazon S3, Google Cloud Storage
// (its XML API) and Azure Blob Storage. All functions are pure. The requests still need Authorize() of
// signing.h, and the parsers return the error codes of object_store.h.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/base/status.h"
#include "lib/object_store/http.h"
#include "lib/object_store/object_store.h"
#include "lib/object_store/open.h"
#include "lib/object_store/url.h"

namespace dohle::object_store {

struct Bucket {
  Url url;
  Endpoint root;  // The address of the bucket itself, without the prefix.
  std::string region;
  std::string kms_key;
};

// Applies the defaults to `options`, or returns kInvalidArgument. `url` must not name a directory.
StatusOr<Bucket> LocateBucket(const Url& url, const Options& options);

HttpRequest CreateRequest(const Bucket& bucket, std::string_view key, ObjectContent content);
Status ParseCreateResponse(const HttpResponse& response);

HttpRequest GetRequest(const Bucket& bucket, std::string_view key, uint64_t position, uint64_t max_bytes);
// Returns the body only if it is exactly the requested range.
StatusOr<std::string> ParseGetResponse(HttpResponse response, uint64_t position, uint64_t max_bytes);

HttpRequest ListRequest(const Bucket& bucket, std::string_view prefix, std::string_view token);
// Omits the names that are not valid keys, such as the folder markers of a cloud's web console.
StatusOr<ObjectPage> ParseListResponse(const Bucket& bucket, const HttpResponse& response,
                                       std::string_view prefix, std::string_view token);

HttpRequest DeleteRequest(const Bucket& bucket, std::string_view key);
Status ParseDeleteResponse(const HttpResponse& response);

// Returns kPermissionDenied if the store has refused the credential, and otherwise OK.
Status CheckAccess(const HttpResponse& response);

}  // namespace dohle::object_store
