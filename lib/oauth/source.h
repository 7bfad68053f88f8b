// Fetches a key set or a token from a file, or from an HTTP or HTTPS server.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "lib/base/status.h"
#include "lib/env/env.h"
#include "lib/env/task.h"
#include "lib/http/http_client.h"
#include "lib/tls/key_store.h"

namespace dohle::oauth {

struct Url {
  enum class Scheme { kFile, kHttp, kHttps };

  // Returns the URL for the log. It omits the query, which may hold a secret.
  std::string ToString() const;

  Scheme scheme = Scheme::kFile;
  env::Endpoint server;  // Empty for a file.
  std::string path;      // The path of the file, or the target of the request with its query.
};

// Replaces each %XX in a part of a URL with its byte. Any other percent sign stays as it is.
std::string DecodePercents(std::string_view text);

// Returns nullopt unless `text` is an absolute file, http or https URL without a user name.
std::optional<Url> ParseUrl(std::string_view text);

struct Source {
  Url url;
  // The stores for HTTPS, which are read for every request. Without a trust store, the authorities of the
  // operating system are trusted. A key store is needed only if the server asks for a certificate.
  std::string trust_store_path;
  std::optional<std::string> trust_store_password;
  std::string key_store_path;
  tls::StorePasswords key_store_passwords;
};

// Returns the content of `source`, which may have up to 1 MiB. A file ignores `request`. Any HTTP status
// other than 200 is an error, and so is a request that takes more than ten seconds. The caller must run on
// an executor, and `env` and `source` must outlive the task.
env::Task<StatusOr<std::string>> Fetch(env::Env& env, const Source& source, http::HttpGetOptions request);

}  // namespace dohle::oauth
