#include "lib/object_store/open.h"

#include <atomic>
#include <utility>

#include "lib/object_store/content_reader.h"
#include "lib/object_store/curl_client.h"
#include "lib/object_store/dialect.h"
#include "lib/object_store/directory_store.h"
#include "lib/object_store/encrypting_store.h"
#include "lib/object_store/http_store.h"
#include "lib/object_store/url.h"

namespace dohle::object_store {
namespace {

// Implements the parts of the contract that all stores share. Keys can come from the bucket's own content, so
// they are validated before they become a part of a path.
class CheckedStore final : public ObjectStore {
 public:
  CheckedStore(const Url& url, std::unique_ptr<ObjectStore> store)
      : url_(url.ToString()), store_(std::move(store)) {}

  env::Task<Status> Create(std::string key, ObjectContent content) override {
    // Empty content has no last piece that ContentReader could withhold.
    const bool valid = IsValidKey(key) && (SizeOf(content) > 0 || content.crc32c.value_or(0) == 0);
    return Call("create", key, valid, store_->Create(key, std::move(content)));
  }
  env::Task<StatusOr<std::string>> GetInto(std::string key, uint64_t position, uint64_t max_bytes,
                                           std::string buffer) override {
    return Call("read", key, IsValidKey(key) && max_bytes > 0,
                store_->GetInto(key, position, max_bytes, std::move(buffer)));
  }
  env::Task<StatusOr<ObjectPage>> List(std::string prefix, std::string token) override {
    const bool valid =
        prefix.empty() || (prefix.ends_with('/') && IsValidKey(prefix.substr(0, prefix.size() - 1)));
    return Call("list", prefix, valid, store_->List(prefix, std::move(token)));
  }
  env::Task<Status> Delete(std::string key) override {
    return Call("delete", key, IsValidKey(key), store_->Delete(key));
  }
  void Stop() override {
    stopped_ = true;
    store_->Stop();
  }

 private:
  static Status StatusOf(const Status& status) { return status; }
  template <typename T>
  static Status StatusOf(const StatusOr<T>& result) {
    return result.status();
  }

  // A task is lazy, so `call` has no effect unless it is awaited.
  template <typename Result>
  env::Task<Result> Call(const char* verb, std::string key, bool valid, env::Task<Result> call) {
    if (stopped_) co_return Explain(verb, key, absl::CancelledError("the store is stopped"));
    if (!valid) co_return Explain(verb, key, UnavailableError("the key or another argument is invalid"));
    Result result = co_await std::move(call);
    if (!result.ok()) co_return Explain(verb, key, StatusOf(result));
    co_return result;
  }

  Status Explain(const char* verb, const std::string& key, const Status& error) const {
    const bool documented = absl::IsNotFound(error) || absl::IsAlreadyExists(error) ||
                            absl::IsFailedPrecondition(error) || absl::IsPermissionDenied(error) ||
                            absl::IsCancelled(error);
    return MakeStatus(documented ? error.code() : StatusCode::kUnavailable, "cannot {} {}/{}: {}", verb, url_,
                      key, Message(error));
  }

  const std::string url_;
  const std::unique_ptr<ObjectStore> store_;
  std::atomic<bool> stopped_ = false;
};

StatusOr<std::unique_ptr<ObjectStore>> OpenUnchecked(env::Env& env, const Url& url, const Options& options) {
  if (options.connect) return options.connect(url);
  if (url.scheme == Scheme::kFile) {
    if (!options.kms_key.empty())
      return InvalidArgumentError("a directory cannot encrypt its objects; remove the KMS key");
    return NewDirectoryStore(env, url.bucket);
  }
  DOHLE_ASSIGN_OR_RETURN(Bucket bucket, LocateBucket(url, options));
  DOHLE_ASSIGN_OR_RETURN(std::unique_ptr<HttpClient> http, NewCurlClient(env.blocking_pool));
  return NewHttpStore(env, std::move(http), std::move(bucket), options);
}

}  // namespace

StatusOr<std::unique_ptr<ObjectStore>> Open(env::Env& env, Options options) {
  DOHLE_ASSIGN_OR_RETURN(const Url url, ParseUrl(options.url));
  if (options.encryption_keys_dir.empty() && !options.encryption_key.empty())
    return InvalidArgumentError("an encryption key is selected, but the directory of the keys is not set");
  DOHLE_ASSIGN_OR_RETURN(std::unique_ptr<ObjectStore> store, OpenUnchecked(env, url, options));
  return NewEncryptingStore(env, std::make_unique<CheckedStore>(url, std::move(store)), url.ToString(),
                            std::move(options.encryption_keys_dir), std::move(options.encryption_key));
}

}  // namespace dohle::object_store
