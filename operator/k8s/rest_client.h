// A k8s::Client that connects to a real API server over HTTPS, using rest_client_http.h. If the token or the
// CA certificates come from files, the client picks up changes to these files.
#pragma once

#include <memory>
#include <string>

#include "lib/env/env.h"
#include "operator/k8s/client.h"
#include "operator/k8s/credentials.h"

namespace dohle::k8s {

// The client must be used on the thread of `env.executors[0]`. After that executor has stopped, any thread
// may destroy the client. Destruction cancels all requests and watches in progress, whose callers get
// kCancelled.
class RestClient : public Client {
 public:
  struct Options {
    std::string version;  // The operator's version, for the User-Agent header.
    // The time limit for a whole request. For a watch, it applies only until the watch is established.
    absl::Duration request_timeout = absl::Seconds(30);
    // The time for which the server should keep a watch open. The client adds up to 10% of jitter, so that
    // the watches do not all end at the same time.
    absl::Duration watch_duration = absl::Seconds(290);
  };

  // Creates a client without connecting. Returns kInvalidArgument if the URL, a certificate or the key in
  // `access` is invalid. `env` must outlive the client.
  static StatusOr<std::unique_ptr<RestClient>> Open(const ServerAccess& access, Options options,
                                                    env::Env& env);
  ~RestClient() override;

  env::Task<StatusOr<Json>> Get(Resource resource, ObjectName name) override;
  env::Task<StatusOr<ListPage>> List(Resource resource, ListOptions options) override;
  env::Task<StatusOr<std::unique_ptr<Watch>>> StartWatch(Resource resource, WatchOptions options) override;
  env::Task<StatusOr<Json>> Create(Resource resource, Json object) override;
  env::Task<StatusOr<Json>> Replace(Resource resource, Json object, Subresource subresource) override;
  env::Task<StatusOr<Json>> Apply(Resource resource, Json object, ApplyOptions options) override;
  env::Task<StatusOr<Json>> MergePatch(Resource resource, ObjectName name, Json patch,
                                       Subresource subresource) override;
  env::Task<Status> Delete(Resource resource, ObjectName name, DeleteOptions options) override;
  std::optional<int64_t> ServerClockOffsetMs() const override;

 private:
  struct Parts;
  class Call;
  struct Request;

  explicit RestClient(std::shared_ptr<Parts> parts);
  // These coroutines are static and share ownership of `parts`, because they may outlive the client.
  static env::Task<StatusOr<Json>> Perform(std::shared_ptr<Parts> parts, Request request);
  static env::Task<StatusOr<ListPage>> ReadPage(std::shared_ptr<Parts> parts, Resource resource,
                                                ListOptions options);
  static env::Task<StatusOr<std::unique_ptr<Watch>>> OpenWatch(std::shared_ptr<Parts> parts,
                                                               Resource resource, WatchOptions options);
  static env::Task<Status> Remove(std::shared_ptr<Parts> parts, Request request);

  const std::shared_ptr<Parts> parts_;
};

}  // namespace dohle::k8s
