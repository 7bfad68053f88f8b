#include "lib/object_store/signing.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "absl/strings/escaping.h"
#include "lib/base/check.h"
#include "lib/object_store/content_reader.h"

namespace dohle::object_store {
namespace {

constexpr char kAzureApiVersion[] = "2021-08-06";

std::string HmacSha256(std::string_view key, std::string_view text) {
  unsigned char digest[SHA256_DIGEST_LENGTH];
  const unsigned char* done =
      HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
           reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest, nullptr);
  DOHLE_CHECK(done != nullptr);
  return std::string(digest, digest + sizeof(digest));
}

std::string HexSha256(std::string_view text) {
  unsigned char digest[SHA256_DIGEST_LENGTH];
  const unsigned char* done =
      SHA256(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest);
  DOHLE_CHECK(done != nullptr);
  return absl::BytesToHexString(std::string(digest, digest + sizeof(digest)));
}

void SignVersion4(const Bucket& bucket, const Credential& credential, absl::Time now, HttpRequest& request) {
  // Google also accepts Amazon's names, but not together with its own header for conditional writes.
  const bool google = bucket.url.scheme == Scheme::kGcs;
  const std::string algorithm = google ? "GOOG4" : "AWS4";
  const std::string vendor = google ? "x-goog-" : "x-amz-";
  const std::string time = absl::FormatTime("%Y%m%dT%H%M%SZ", now, absl::UTCTimeZone());
  const std::string scope_parts[] = {time.substr(0, 8), google ? "auto" : bucket.region,
                                     google ? "storage" : "s3", google ? "goog4_request" : "aws4_request"};
  const std::string scope = fmt::format("{}", fmt::join(scope_parts, "/"));

  Fields& headers = request.headers;
  headers["host"] = request.target.authority;
  headers[vendor + "date"] = time;
  if (!credential.session_token.empty()) headers[vendor + "security-token"] = credential.session_token;
  const std::string& payload = headers.emplace(vendor + "content-sha256", "UNSIGNED-PAYLOAD").first->second;
  std::string lines;
  std::string names;
  for (const auto& [name, value] : headers) {
    lines += fmt::format("{}:{}\n", name, value);
    names += (names.empty() ? "" : ";") + name;
  }
  const std::string canonical = fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, request.target.path,
                                            EncodeFields(request.query), lines, names, payload);

  std::string key = algorithm + credential.secret;
  for (const std::string& part : scope_parts) key = HmacSha256(key, part);
  const std::string text =
      fmt::format("{}-HMAC-SHA256\n{}\n{}\n{}", algorithm, time, scope, HexSha256(canonical));
  headers["authorization"] =
      fmt::format("{}-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}", algorithm,
                  credential.key_id, scope, names, absl::BytesToHexString(HmacSha256(key, text)));
}

}  // namespace

void Authorize(const Bucket& bucket, const Credential& credential, absl::Time now, HttpRequest& request) {
  if (bucket.url.scheme == Scheme::kAzure) {
    request.headers["x-ms-date"] = absl::FormatTime("%a, %d %b %Y %H:%M:%S GMT", now, absl::UTCTimeZone());
    request.headers["x-ms-version"] = kAzureApiVersion;
  }
  switch (credential.kind) {
    case Credential::Kind::kAccessKey:
      SignVersion4(bucket, credential, now, request);
      break;
    case Credential::Kind::kBearerToken:
      request.headers["authorization"] = "Bearer " + credential.secret;
      break;
    case Credential::Kind::kAzureSas:
      request.encoded_query = credential.secret;
      break;
    case Credential::Kind::kAzureSharedKey:
      const std::string signature =
          HmacSha256(credential.secret, AzureStringToSign(bucket.url.account, request));
      request.headers["authorization"] =
          fmt::format("SharedKey {}:{}", bucket.url.account, absl::Base64Escape(signature));
      break;
  }
}

std::string AzureStringToSign(std::string_view account, const HttpRequest& request) {
  Fields headers = request.headers;
  if (request.body != nullptr && SizeOf(*request.body) > 0)
    headers["content-length"] = std::to_string(SizeOf(*request.body));
  std::string text = request.method + "\n";
  for (const char* name :
       {"content-encoding", "content-language", "content-length", "content-md5", "content-type", "date",
        "if-modified-since", "if-match", "if-none-match", "if-unmodified-since", "range"})
    text += ValueOf(headers, name) + "\n";
  for (const auto& [name, value] : headers) {
    if (name.starts_with("x-ms-")) text += fmt::format("{}:{}\n", name, value);
  }
  text += fmt::format("/{}{}", account, request.target.path);
  for (const auto& [name, value] : request.query) text += fmt::format("\n{}:{}", name, value);
  return text;
}

}  // namespace dohle::object_store
