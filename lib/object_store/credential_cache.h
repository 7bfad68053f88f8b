// CredentialCache loads the credential of a store when a request needs it. It reads static credentials again
// after ten seconds, and renews temporary ones after half of their lifetime. If that fails, the previous
// credential stays in use until it expires. Unlike oauth::Refresher, it has no background task, so an idle
// store sends nothing and can be stopped without waiting. The class is thread-safe.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <string>

#include "lib/base/status.h"
#include "lib/env/env.h"
#include "lib/env/lane.h"
#include "lib/env/task.h"
#include "lib/object_store/credentials.h"
#include "lib/object_store/http.h"
#include "lib/object_store/open.h"

namespace dohle::object_store {

class CredentialCache {
 public:
  // `env`, `http` and `options` must outlive the cache. `options.region` must not be empty.
  CredentialCache(env::Env& env, HttpClient& http, Scheme scheme, const Options& options)
      : env_(env), http_(http), scheme_(scheme), options_(options) {}

  // Returns a credential, or an error of object_store.h. While one caller renews the credential, the others
  // wait only if it has expired. The caller must not be in a lane.
  env::Task<StatusOr<Credential>> Get();
  // Brings the next load forward, because the store has refused the credential.
  void ReportRefusal();

 private:
  // Returns nullopt if the caller has to load the credential or to wait for it.
  std::optional<StatusOr<Credential>> Cached();
  // Records the result of a load, and returns the credential to use.
  StatusOr<Credential> Store(StatusOr<Credential> loaded);
  env::Task<StatusOr<Credential>> Load();
  env::Task<StatusOr<Credential>> ReadDirectory();
  env::Task<StatusOr<Credential>> Request(const IdentityService& service);
  env::Task<StatusOr<std::string>> ReadTrimmed(std::string path);

  env::Env& env_;
  HttpClient& http_;
  const Scheme scheme_;
  const Options& options_;
  env::Lane load_lane_;

  std::mutex mutex_;  // It guards the members below.
  StatusOr<Credential> current_;
  bool loading_ = false;
  int64_t failures_ = 0;
  env::MonotonicTime loaded_at_;
  env::MonotonicTime load_again_at_;
  env::MonotonicTime expires_at_;
};

}  // namespace dohle::object_store
