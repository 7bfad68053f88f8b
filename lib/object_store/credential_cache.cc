#include "lib/object_store/credential_cache.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "lib/base/backoff.h"
#include "lib/env/limited_log.h"

namespace dohle::object_store {
namespace {

constexpr absl::Duration kRereadInterval = absl::Seconds(10);
constexpr Backoff kCredentialBackoff{absl::Seconds(1), absl::Seconds(10)};
constexpr uint64_t kMaxCredentialFileBytes = uint64_t{64} << 10;

}  // namespace

env::Task<StatusOr<Credential>> CredentialCache::Get() {
  if (auto cached = Cached()) co_return std::move(*cached);
  const env::LaneGuard in_lane = co_await load_lane_.Enter();
  if (auto cached = Cached()) co_return std::move(*cached);
  {
    const std::lock_guard lock(mutex_);
    loading_ = true;
  }
  co_return Store(co_await Load());
}

void CredentialCache::ReportRefusal() {
  const std::lock_guard lock(mutex_);
  load_again_at_ = std::min(load_again_at_, loaded_at_ + kCredentialBackoff.Delay(failures_));
}

std::optional<StatusOr<Credential>> CredentialCache::Cached() {
  const std::lock_guard lock(mutex_);
  if (env_.clock.Now() < (loading_ ? expires_at_ : load_again_at_)) return current_;
  return std::nullopt;
}

StatusOr<Credential> CredentialCache::Store(StatusOr<Credential> loaded) {
  const std::lock_guard lock(mutex_);
  loading_ = false;
  loaded_at_ = env_.clock.Now();
  if (loaded.ok()) {
    failures_ = 0;
    expires_at_ = loaded_at_ + loaded->lifetime;
    load_again_at_ =
        loaded_at_ + (loaded->lifetime == absl::InfiniteDuration() ? kRereadInterval : loaded->lifetime / 2);
  } else {
    load_again_at_ = loaded_at_ + kCredentialBackoff.Delay(failures_++);
    if (load_again_at_ < expires_at_) {
      log::LimitedWarning("archive",
                          "Failed to renew the credentials for {}: {}. The previous ones stay in use.",
                          options_.url, Message(loaded.status()));
      return current_;
    }
  }
  current_ = std::move(loaded);
  return current_;
}

env::Task<StatusOr<Credential>> CredentialCache::Load() {
  // A directory excludes the other sources, so that a missing Secret cannot select another identity.
  if (!options_.credentials_dir.empty()) {
    StatusOr<Credential> found = co_await ReadDirectory();
    if (!found.ok()) co_return absl::PermissionDeniedError(found.status().message());
    co_return found;
  }
  StatusOr<Credential> found = FindStaticCredential(scheme_, options_.environment, "the environment");
  if (!absl::IsNotFound(found.status())) co_return found;
  const std::optional<IdentityService> service =
      FindIdentityService(scheme_, options_.environment, options_.region);
  if (!service) {
    co_return MakeStatus(StatusCode::kPermissionDenied,
                         "{}; provide credentials, or set up a workload identity", Message(found.status()));
  }
  found = co_await Request(*service);
  if (found.ok()) co_return found;
  co_return MakeStatus(found.status().code(), "cannot get credentials for {}: {}", service->name,
                       Message(found.status()));
}

env::Task<StatusOr<Credential>> CredentialCache::ReadDirectory() {
  static constexpr std::string_view kNames[] = {kAwsAccessKeyId, kAwsSecretAccessKey, kAwsSessionToken,
                                                kAzureStorageKey, kAzureStorageSasToken};
  Variables files;
  for (const std::string_view name : kNames) {
    const StatusOr<std::string> content = co_await ReadTrimmed(env::JoinPath(options_.credentials_dir, name));
    if (!content.ok() && !absl::IsNotFound(content.status())) co_return content.status();
    files.emplace(name, content.value_or(""));
  }
  co_return FindStaticCredential(scheme_, files, options_.credentials_dir);
}

env::Task<StatusOr<Credential>> CredentialCache::Request(const IdentityService& service) {
  StatusOr<std::string> token = std::string();
  if (!service.token_file.empty()) token = co_await ReadTrimmed(service.token_file);
  if (!token.ok()) co_return absl::PermissionDeniedError(token.status().message());
  DOHLE_CO_ASSIGN_OR_RETURN(HttpRequest request, IdentityRequest(service, *token));
  request.ca_file = ValueOf(options_.environment, "SSL_CERT_FILE");
  DOHLE_CO_ASSIGN_OR_RETURN(const HttpResponse response, co_await http_.Send(std::move(request)));
  co_return ParseIdentityResponse(service, response, absl::FromUnixMillis(env_.clock.WallTimeMs()));
}

env::Task<StatusOr<std::string>> CredentialCache::ReadTrimmed(std::string path) {
  return env::RunBlocking<StatusOr<std::string>>(env_.blocking_pool, [this, path = std::move(path)] {
    StatusOr<std::string> content = env_.file_system.ReadFileToString(path, kMaxCredentialFileBytes);
    if (content.ok()) absl::StripAsciiWhitespace(&*content);
    return content;
  });
}

}  // namespace dohle::object_store
