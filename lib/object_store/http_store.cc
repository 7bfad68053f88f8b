#include "lib/object_store/http_store.h"

#include <string>
#include <utility>

#include "lib/object_store/credential_cache.h"
#include "lib/object_store/signing.h"

namespace dohle::object_store {
namespace {

class HttpStore final : public ObjectStore {
 public:
  HttpStore(env::Env& env, std::unique_ptr<HttpClient> http, Bucket bucket, Options options)
      : clock_(env.clock),
        http_(std::move(http)),
        bucket_(std::move(bucket)),
        options_(std::move(options)),
        credentials_(env, *http_, bucket_.url.scheme, options_) {}

  env::Task<Status> Create(std::string key, ObjectContent content) override {
    DOHLE_CO_ASSIGN_OR_RETURN(const HttpResponse response,
                              co_await Send(CreateRequest(bucket_, key, std::move(content))));
    co_return ParseCreateResponse(response);
  }

  env::Task<StatusOr<std::string>> GetInto(std::string key, uint64_t position, uint64_t max_bytes,
                                           std::string buffer) override {
    HttpRequest request = GetRequest(bucket_, key, position, max_bytes);
    request.response_buffer = std::move(buffer);
    DOHLE_CO_ASSIGN_OR_RETURN(HttpResponse response, co_await Send(std::move(request)));
    co_return ParseGetResponse(std::move(response), position, max_bytes);
  }

  env::Task<StatusOr<ObjectPage>> List(std::string prefix, std::string token) override {
    DOHLE_CO_ASSIGN_OR_RETURN(const HttpResponse response,
                              co_await Send(ListRequest(bucket_, prefix, token)));
    co_return ParseListResponse(bucket_, response, prefix, token);
  }

  env::Task<Status> Delete(std::string key) override {
    DOHLE_CO_ASSIGN_OR_RETURN(const HttpResponse response, co_await Send(DeleteRequest(bucket_, key)));
    co_return ParseDeleteResponse(response);
  }

  void Stop() override { http_->Stop(); }

 private:
  env::Task<StatusOr<HttpResponse>> Send(HttpRequest request) {
    DOHLE_CO_ASSIGN_OR_RETURN(const Credential credential, co_await credentials_.Get());
    request.ca_file = options_.ca_file;
    Authorize(bucket_, credential, absl::FromUnixMillis(clock_.WallTimeMs()), request);
    DOHLE_CO_ASSIGN_OR_RETURN(HttpResponse response, co_await http_->Send(std::move(request)));
    const Status access = CheckAccess(response);
    if (access.ok()) co_return response;
    credentials_.ReportRefusal();
    co_return MakeStatus(access.code(), "{}; check {} and the permissions on the bucket", Message(access),
                         credential.origin);
  }

  const env::Clock& clock_;
  const std::unique_ptr<HttpClient> http_;
  const Bucket bucket_;
  const Options options_;
  CredentialCache credentials_;
};

}  // namespace

std::unique_ptr<ObjectStore> NewHttpStore(env::Env& env, std::unique_ptr<HttpClient> http, Bucket bucket,
                                          Options options) {
  options.region = bucket.region;
  if (options.ca_file.empty()) options.ca_file = ValueOf(options.environment, "SSL_CERT_FILE");
  return std::make_unique<HttpStore>(env, std::move(http), std::move(bucket), std::move(options));
}

}  // namespace dohle::object_store
