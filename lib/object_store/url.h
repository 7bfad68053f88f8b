// Parses the address of an object store. The functions are pure, and they form the library object_store_url,
// which needs no HTTP client.
#pragma once

#include <string>
#include <string_view>

#include "lib/base/status.h"

namespace dohle::object_store {

enum class Scheme {
  kS3,     // s3://BUCKET/PREFIX
  kGcs,    // gs://BUCKET/PREFIX
  kAzure,  // azure://ACCOUNT/CONTAINER/PREFIX
  kFile,   // file:///DIRECTORY
};

struct Url {
  // Returns the canonical form, which never ends with "/".
  std::string ToString() const;
  friend bool operator==(const Url&, const Url&) = default;

  Scheme scheme = Scheme::kFile;
  std::string account;  // Only Azure has a storage account.
  std::string bucket;   // The bucket, Azure's container, or the absolute path of the directory.
  std::string prefix;   // It is empty or ends with "/". A directory has no prefix.
};

// Returns kInvalidArgument, with a message that states the expected form, unless `text` has one of the forms
// above. The prefix is optional. The message does not repeat `text`, which might contain a password.
StatusOr<Url> ParseUrl(std::string_view text);

// The server that receives the requests.
struct Endpoint {
  // Returns the URL, which never ends with "/".
  std::string ToString() const;

  bool tls = true;
  std::string authority;  // The host, followed by ":PORT" unless the port is the default one.
  std::string path;       // It is empty or starts with "/".
};

// Returns kInvalidArgument unless `text` has the form http[s]://HOST[:PORT][/PATH].
StatusOr<Endpoint> ParseEndpoint(std::string_view text);

// Returns whether `key` consists of non-empty parts that are separated by "/", contain only ASCII letters,
// digits, "-", "_" and ".", and are neither "." nor "..".
bool IsValidKey(std::string_view key);

}  // namespace dohle::object_store
