#include "lib/object_store/dialect.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <memory>
#include <optional>
#include <pugixml.hpp>
#include <utility>

#include "absl/strings/escaping.h"
#include "lib/base/crc32c.h"
#include "lib/base/parse_number.h"
#include "lib/object_store/content_reader.h"
#include "lib/object_store/credentials.h"

namespace dohle::object_store {
namespace {

constexpr uint64_t kMaxListingBytes = uint64_t{8} << 20;
// Servers parse ranges into signed or floating-point numbers. No object reaches this size.
constexpr uint64_t kMaxRangeBytes = uint64_t{1} << 50;

HttpRequest ObjectRequest(const Bucket& bucket, std::string method, std::string_view key, uint64_t bytes) {
  constexpr uint64_t kSlowestBytesPerSecond = uint64_t{256} << 10;
  HttpRequest request{.method = std::move(method), .target = bucket.root};
  request.target.path += fmt::format("/{}{}", bucket.url.prefix, key);
  request.timeout += std::min(absl::Seconds(bytes / kSlowestBytesPerSecond), absl::Hours(1));
  return request;
}

std::string EncodeChecksum(uint32_t crc32c) {
  std::string big_endian;
  for (const int shift : {24, 16, 8, 0}) big_endian += static_cast<char>(crc32c >> shift);
  return absl::Base64Escape(big_endian);
}

bool IsOneOf(std::string_view code, std::initializer_list<std::string_view> codes) {
  return std::ranges::find(codes, code) != codes.end();
}

std::string ErrorCodeOf(const HttpResponse& response) {
  if (response.status < 300) return "";
  pugi::xml_document document;
  document.load_buffer(response.body.data(), response.body.size());
  return ValueOf(response.headers, "x-ms-error-code", document.child("Error").child_value("Code"));
}

// The status alone does not suffice, because a missing bucket and a misconfigured proxy also cause 404.
bool IsMissingObject(const HttpResponse& response) {
  return response.status == 404 && IsOneOf(ErrorCodeOf(response), {"NoSuchKey", "BlobNotFound"});
}

// Returns the error for a response that the operation does not expect.
Status UnexpectedResponse(const HttpResponse& response) {
  const int status = response.status;
  const std::string code = ErrorCodeOf(response);
  const auto error = [&](StatusCode kind, std::string_view advice) {
    return MakeStatus(kind, "the store responded with {}{}", DescribeStatus(status, code), advice);
  };
  if (status < 300) return error(StatusCode::kUnavailable, ", but the response does not match the request");
  if (code == "RequestTimeTooSkewed") return error(StatusCode::kUnavailable, "; correct this node's clock");
  if (status == 401 || status == 403 ||
      IsOneOf(code, {"ExpiredToken", "InvalidToken", "InvalidTokenId", "TokenRefreshRequired",
                     "InvalidAuthenticationInfo"}))
    return error(StatusCode::kPermissionDenied, "");
  if (IsOneOf(code, {"NoSuchBucket", "ContainerNotFound", "InvalidBucketName", "InvalidResourceName"}))
    return error(StatusCode::kFailedPrecondition, "; create the bucket, or correct the URL");
  if (status < 400 || status == 404 || status == 405 || (status == 400 && code.empty()) ||
      IsOneOf(code,
              {"AuthorizationHeaderMalformed", "IllegalLocationConstraintException", "InvalidRegion"})) {
    const std::string region = ValueOf(response.headers, "x-amz-bucket-region");
    return error(StatusCode::kFailedPrecondition,
                 IsValidKey(region) ? "; the bucket is in the region " + region.substr(0, 64)
                                    : "; check the endpoint and the region");
  }
  return error(
      StatusCode::kUnavailable,
      status == 501 ? "; check that it supports conditional writes, and the KMS key if one is set" : "");
}

}  // namespace

StatusOr<Bucket> LocateBucket(const Url& url, const Options& options) {
  Bucket bucket{.url = url, .region = options.region, .kms_key = options.kms_key};
  if (bucket.region.empty()) bucket.region = ValueOf(options.environment, "AWS_REGION", "us-east-1");
  if (!IsValidKey(bucket.region) || bucket.region.find('/') != std::string::npos)
    return InvalidArgumentError("the region must be a name such as us-east-1");
  if (!IsVisibleAscii(bucket.kms_key))
    return InvalidArgumentError("the KMS key must consist of ASCII characters without spaces");
  if (!options.endpoint.empty()) {
    DOHLE_ASSIGN_OR_RETURN(bucket.root, ParseEndpoint(options.endpoint));
  } else if (url.scheme == Scheme::kGcs) {
    bucket.root.authority = "storage.googleapis.com";
  } else if (url.scheme == Scheme::kAzure) {
    bucket.root.authority = url.account + ".blob.core.windows.net";
  } else {
    bucket.root.authority = AwsHost("s3", bucket.region);
    // Amazon prefers the bucket in the host name, but its certificate covers only one plain label.
    if (url.bucket.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos) {
      bucket.root.authority.insert(0, url.bucket + ".");
      return bucket;
    }
  }
  bucket.root.path += "/" + url.bucket;
  return bucket;
}

HttpRequest CreateRequest(const Bucket& bucket, std::string_view key, ObjectContent content) {
  HttpRequest request = ObjectRequest(bucket, "PUT", key, SizeOf(content));
  if (!content.crc32c && content.file.length == 0) content.crc32c = Crc32c(content.bytes);
  const bool encrypt = !bucket.kms_key.empty();
  Fields& headers = request.headers;
  headers["content-type"] = "application/octet-stream";
  if (bucket.url.scheme == Scheme::kS3) {
    headers["if-none-match"] = "*";
    if (content.crc32c) headers["x-amz-checksum-crc32c"] = EncodeChecksum(*content.crc32c);
    if (encrypt) headers["x-amz-server-side-encryption"] = "aws:kms";
    if (encrypt) headers["x-amz-server-side-encryption-aws-kms-key-id"] = bucket.kms_key;
  } else if (bucket.url.scheme == Scheme::kGcs) {
    headers["x-goog-if-generation-match"] = "0";  // Google ignores If-None-Match in a PUT request.
    if (content.crc32c) headers["x-goog-hash"] = "crc32c=" + EncodeChecksum(*content.crc32c);
    if (encrypt) headers["x-goog-encryption-kms-key-name"] = bucket.kms_key;
  } else {
    headers["if-none-match"] = "*";
    headers["x-ms-blob-type"] = "BlockBlob";
    if (encrypt) headers["x-ms-encryption-scope"] = bucket.kms_key;
  }
  request.body = std::make_shared<ObjectContent>(std::move(content));
  return request;
}

Status ParseCreateResponse(const HttpResponse& response) {
  // The tag distinguishes a store from a web server that responds with 200 to everything.
  if ((response.status == 200 || response.status == 201) && response.headers.contains("etag"))
    return OkStatus();
  if (!IsOneOf(ErrorCodeOf(response), {"PreconditionFailed", "ConditionNotMet", "BlobAlreadyExists"}))
    return UnexpectedResponse(response);
  if (response.repeated)
    return UnavailableError("the connection broke, and the existing object may be this request's own");
  return absl::AlreadyExistsError("the object exists");
}

HttpRequest GetRequest(const Bucket& bucket, std::string_view key, uint64_t position, uint64_t max_bytes) {
  HttpRequest request = ObjectRequest(bucket, "GET", key, max_bytes);
  const uint64_t first = std::min(position, kMaxRangeBytes);
  request.headers["range"] =
      fmt::format("bytes={}-{}", first, first + std::min(max_bytes, kMaxRangeBytes) - 1);
  request.max_response_bytes = std::max(request.max_response_bytes, max_bytes);
  return request;
}

StatusOr<std::string> ParseGetResponse(HttpResponse response, uint64_t position, uint64_t max_bytes) {
  const uint64_t size = response.body.size();
  if (response.status == 206) {
    const std::string range = ValueOf(response.headers, "content-range");
    const std::string expected =
        fmt::format("bytes {}-{}/", position, static_cast<int64_t>(position + size - 1));
    const bool ends_with_object = range == expected + std::to_string(position + size);
    if (size == max_bytes ? range.starts_with(expected) : size < max_bytes && ends_with_object)
      return std::move(response.body);
  }
  // A server may ignore a range that covers the whole object.
  if (response.status == 200 && (position == 0 || size == 0) && size <= max_bytes &&
      response.headers.contains("etag") &&
      ValueOf(response.headers, "content-length") == std::to_string(size))
    return std::move(response.body);
  if (response.status == 416) return std::string();
  if (IsMissingObject(response)) return absl::NotFoundError("the object does not exist");
  return UnexpectedResponse(response);
}

HttpRequest ListRequest(const Bucket& bucket, std::string_view prefix, std::string_view token) {
  const bool azure = bucket.url.scheme == Scheme::kAzure;
  HttpRequest request{.target = bucket.root, .max_response_bytes = kMaxListingBytes};
  if (request.target.path.empty()) request.target.path = "/";
  request.query = azure ? Fields{{"comp", "list"}, {"maxresults", "1000"}, {"restype", "container"}}
                        : Fields{{"list-type", "2"}, {"max-keys", "1000"}};
  if (!bucket.url.prefix.empty() || !prefix.empty())
    request.query["prefix"] = bucket.url.prefix + std::string(prefix);
  if (!token.empty()) request.query[azure ? "marker" : "continuation-token"] = token;
  return request;
}

StatusOr<ObjectPage> ParseListResponse(const Bucket& bucket, const HttpResponse& response,
                                       std::string_view prefix, std::string_view token) {
  const bool azure = bucket.url.scheme == Scheme::kAzure;
  pugi::xml_document document;
  if (response.status != 200 || !document.load_buffer(response.body.data(), response.body.size()))
    return UnexpectedResponse(response);
  const pugi::xml_node root = document.child(azure ? "EnumerationResults" : "ListBucketResult");
  const pugi::xml_node entries = azure ? root.child("Blobs") : root;
  ObjectPage page{.next_token = root.child_value(azure ? "NextMarker" : "NextContinuationToken")};
  const bool last =
      azure ? page.next_token.empty() : std::string_view(root.child_value("IsTruncated")) == "false";
  if (entries.empty() || (!last && (page.next_token.empty() || page.next_token == token)))
    return UnexpectedResponse(response);
  if (last) page.next_token.clear();
  const std::string whole_prefix = bucket.url.prefix + std::string(prefix);
  for (const pugi::xml_node entry : entries.children(azure ? "Blob" : "Contents")) {
    const pugi::xml_node properties = azure ? entry.child("Properties") : entry;
    if (std::string_view(properties.child_value("ResourceType")) == "directory") continue;
    std::string_view key = entry.child_value(azure ? "Name" : "Key");
    const std::optional<uint64_t> size =
        ParseNumber<uint64_t>(properties.child_value(azure ? "Content-Length" : "Size"));
    if (!size || !key.starts_with(whole_prefix)) return UnexpectedResponse(response);
    key.remove_prefix(bucket.url.prefix.size());
    if (IsValidKey(key)) page.objects.push_back({std::string(key), *size});
  }
  std::ranges::sort(page.objects, {}, &ObjectInfo::key);
  return page;
}

HttpRequest DeleteRequest(const Bucket& bucket, std::string_view key) {
  return ObjectRequest(bucket, "DELETE", key, 0);
}

Status ParseDeleteResponse(const HttpResponse& response) {
  return response.status / 100 == 2 || IsMissingObject(response) ? OkStatus() : UnexpectedResponse(response);
}

Status CheckAccess(const HttpResponse& response) {
  if (response.status < 400) return OkStatus();
  const Status error = UnexpectedResponse(response);
  return absl::IsPermissionDenied(error) ? error : OkStatus();
}

}  // namespace dohle::object_store
