#include "operator/k8s/rest_client.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "lib/base/error_cause.h"
#include "lib/base/log.h"
#include "lib/env/one_shot.h"
#include "operator/k8s/object.h"
#include "operator/k8s/object_filter.h"
#include "operator/k8s/request_path.h"
#include "operator/k8s/rest_client_http.h"
#include "operator/k8s/rest_watch.h"

namespace dohle::k8s {
namespace {

constexpr char kJson[] = "application/json";
constexpr char kMergePatch[] = "application/merge-patch+json";
constexpr char kApplyPatch[] = "application/apply-patch+yaml";  // JSON is valid YAML.

// The limit for the parsed objects of one page. The operator lists all kinds at the same time.
constexpr size_t kMaxParsedPageBytes = size_t{8} << 20;

Status Stopped() { return MakeStatus(StatusCode::kCancelled, "the client was closed"); }

}  // namespace

// One HTTP request. If `invalid` is not OK, the request cannot be sent and fails with that error.
struct RestClient::Request {
  HttpRequest http;
  bool is_list = false;
  Status invalid;

  static Request Make(std::string method, StatusOr<std::string> path, const Query& query,
                      std::string content_type, const Json& body) {
    Request request;
    request.invalid = path.status();
    request.http.method = std::move(method);
    if (path.ok()) request.http.path = *path + QueryString(query);
    request.http.content_type = std::move(content_type);
    // Invalid UTF-8 can only result from a bug in the operator. WriteJson() replaces it, because an error
    // from the server is easier to understand than an exception.
    if (!request.http.content_type.empty()) request.http.body = WriteJson(body);
    return request;
  }
};

struct RestClient::Parts {
  Parts(const ServerAccess& access, Options chosen, env::Env& env)
      : options(std::move(chosen)),
        random(env.random),
        tokens(access, env.file_system, env.clock),
        trusted(access.ca) {
    if (!access.ca_file.empty()) authority.emplace(access.ca_file, access.ca, env.file_system, env.clock);
  }

  // Adds the current bearer token. Every request passes through this function before it is sent.
  StatusOr<HttpRequest> Authorized(HttpRequest request) {
    if (calls == nullptr) return Stopped();
    ReloadCa();
    DOHLE_ASSIGN_OR_RETURN(request.bearer_token, tokens.Token());
    return request;
  }
  // Inspects the result of a request and returns it. After errors that stale credentials can cause, the next
  // request reads the credential files again.
  Status InvalidateCredentialsOnError(Status status) {
    if (status.code() == StatusCode::kUnauthenticated) tokens.Invalidate();
    // The TLS handshake may have failed because the cluster's CA was rotated.
    if (status.code() == StatusCode::kUnavailable && authority) authority->Invalidate();
    return status;
  }
  void ReloadCa() {
    if (!authority) return;
    const StatusOr<std::string> now = authority->Read();
    if (!now.ok() || *now == trusted) return;
    trusted = *now;
    for (HttpChannel* channel : {calls.get(), watches.get()}) {
      const Status status = channel->SetTrustedCa(trusted);
      if (!status.ok())
        log::Warning("operator", "Cannot load the API server's new CA certificate: {}", Message(status));
    }
  }

  const Options options;
  env::Random& random;
  TokenSource tokens;
  std::optional<RotatingFile> authority;
  std::string trusted;
  std::optional<int64_t> server_clock_offset_ms;
  std::unique_ptr<HttpChannel> calls;  // Null after the client has been destroyed.
  std::unique_ptr<HttpChannel> watches;
  absl::flat_hash_set<Call*> pending_calls;
  std::vector<std::weak_ptr<WatchStream>> streams;
};

// One request in progress. The coroutine that waits for the response owns it, so destroying the coroutine
// cancels the request.
class RestClient::Call : public HttpObserver {
 public:
  struct Response {
    HttpResponseHead head;
    std::string body;
  };
  using Done = env::OneShot<StatusOr<Response>>;

  Call(std::shared_ptr<Parts> parts, bool is_list)
      : parts_(std::move(parts)),
        max_bytes_(is_list ? kMaxListBytes : kMaxObjectBytes),
        filter_(is_list ? ObjectFilter::Layout::kList : ObjectFilter::Layout::kObject),
        done_(std::make_shared<Done>()) {
    parts_->pending_calls.insert(this);
  }
  ~Call() override { parts_->pending_calls.erase(this); }

  void Begin(std::unique_ptr<HttpExchange> exchange) { exchange_ = std::move(exchange); }
  const std::shared_ptr<Done>& done() const { return done_; }

  void OnHead(const HttpResponseHead& head) override {
    response_.head = head;
    // The API server announces the length of small responses only.
    if (head.content_length.value_or(0) > max_bytes_) Refuse();
  }
  void OnBytes(std::string bytes, absl::AnyInvocable<void()> taken) override {
    received_ += bytes.size();
    filter_.Feed(bytes, response_.body);
    if (response_.body.size() > max_bytes_) return Refuse();
    // Oversized objects take no memory, but so many of them could arrive that the request would time out.
    if (filter_.objects() > 1 && (filter_.passed_bytes() > kMaxParsedPageBytes || received_ > kMaxListBytes))
      return OnEnd(PageTooLargeError());
    taken();
  }
  void OnEnd(Status status) override {
    exchange_.reset();
    if (!status.ok()) {
      done_->Set(std::move(status));
    } else {
      done_->Set(std::move(response_));
    }
  }

 private:
  void Refuse() { OnEnd(UnavailableError("the response has more than {} bytes", max_bytes_)); }

  const std::shared_ptr<Parts> parts_;
  const size_t max_bytes_;
  ObjectFilter filter_;
  size_t received_ = 0;
  std::unique_ptr<HttpExchange> exchange_;
  const std::shared_ptr<Done> done_;
  Response response_;
};

namespace {

// Returns the object in a successful response, or the error that the response represents.
StatusOr<Json> ParseResponse(const HttpResponseHead& head, std::string body) {
  StatusOr<Json> json = ParseJson(body);
  if (head.code >= 200 && head.code < 300) {
    if (json.ok()) return json;
    return UnavailableError("the API server sent an invalid response: {}", Message(json.status()));
  }
  Status status = StatusFromResponse(head.code, json.ok() ? *json : Json());
  if (!head.retry_after || RetryAfter(status)) return status;
  return WithRetryAfter(std::move(status), *head.retry_after);
}

// Returns the URL path of `object`.
StatusOr<std::string> PathOf(const Resource& resource, const Json& object, Subresource subresource) {
  return ObjectPath(resource, NameOf(object), subresource);
}

StatusOr<ListPage> PageOf(const Resource& resource, Json response) {
  const Json* items = Find(response, "items");
  if (items == nullptr || (!items->is_array() && !items->is_null())) {
    return UnavailableError("the API server sent a list without items");
  }
  ListPage page;
  page.resource_version = FindString(response, "metadata.resourceVersion");
  page.continue_token = FindString(response, "metadata.continue");
  if (items->is_null()) return page;  // Go encodes a nil slice as null.
  page.items = std::move(response["items"].get_ref<Json::array_t&>());
  for (Json& item : page.items) {
    if (!item.is_object()) return UnavailableError("the API server sent a list item that is not an object");
    // The server omits these fields from the items in lists of built-in kinds.
    item["apiVersion"] = resource.ApiVersion();
    item["kind"] = resource.kind;
  }
  return page;
}

Json BodyOf(const DeleteOptions& options) {
  Json body = {{"apiVersion", "v1"}, {"kind", "DeleteOptions"}, {"propagationPolicy", "Background"}};
  if (options.grace_period_s) body["gracePeriodSeconds"] = *options.grace_period_s;
  if (options.uid) body["preconditions"]["uid"] = *options.uid;
  if (options.resource_version) body["preconditions"]["resourceVersion"] = *options.resource_version;
  return body;
}

}  // namespace

StatusOr<std::unique_ptr<RestClient>> RestClient::Open(const ServerAccess& access, Options options,
                                                       env::Env& env) {
  auto parts = std::make_shared<Parts>(access, options, env);
  HttpChannel::Options http;
  http.user_agent = "dohle-operator/" + options.version;
  http.idle_timeout = options.request_timeout;
  DOHLE_ASSIGN_OR_RETURN(parts->calls, OpenHttpChannel(access, http, *env.executors[0]));
  // This timeout exceeds the longest watch, so it fires only if the server has disappeared without closing
  // the connection.
  http.idle_timeout = options.watch_duration * 1.2 + options.request_timeout;
  DOHLE_ASSIGN_OR_RETURN(parts->watches, OpenHttpChannel(access, http, *env.executors[0]));
  return std::unique_ptr<RestClient>(new RestClient(std::move(parts)));
}

RestClient::RestClient(std::shared_ptr<Parts> parts) : parts_(std::move(parts)) {}

RestClient::~RestClient() {
  for (const std::weak_ptr<WatchStream>& watched : parts_->streams) {
    if (const auto stream = watched.lock()) stream->End(Stopped());
  }
  for (Call* call : parts_->pending_calls) call->OnEnd(Stopped());
  parts_->calls.reset();
  parts_->watches.reset();
}

env::Task<StatusOr<Json>> RestClient::Perform(std::shared_ptr<Parts> parts, Request request) {
  DOHLE_CO_RETURN_IF_ERROR(request.invalid);
  const bool needs_object = request.http.method != "DELETE";
  const std::string what = request.http.method + " " + request.http.path;
  DOHLE_CO_ASSIGN_OR_RETURN(HttpRequest http, parts->Authorized(std::move(request.http)));
  const auto call = std::make_shared<Call>(parts, request.is_list);
  call->Begin(parts->calls->Start(std::move(http), call));
  const std::shared_ptr<Call::Done> done = call->done();
  std::optional<StatusOr<Call::Response>> response = co_await done->WaitFor(parts->options.request_timeout);
  if (!response) {
    co_return MakeStatus(StatusCode::kDeadlineExceeded, "{}: the API server did not respond within {}", what,
                         absl::FormatDuration(parts->options.request_timeout));
  }
  DOHLE_CO_RETURN_IF_ERROR(parts->InvalidateCredentialsOnError(response->status()));
  if (const std::optional<absl::Time> date = (*response)->head.date)
    parts->server_clock_offset_ms =
        absl::ToUnixMillis(*date) - env::Executor::Current()->clock().WallTimeMs();
  StatusOr<Json> object = ParseResponse((*response)->head, std::move((*response)->body));
  static_cast<void>(parts->InvalidateCredentialsOnError(object.status()));
  if (const Status whole = object.ok() && needs_object ? CheckNotPlaceholder(*object) : OkStatus();
      !whole.ok())
    co_return MakeStatus(StatusCode::kFailedPrecondition, ErrorCause::kOversizedResponse,
                         "cannot read the object {}, because {}", ToString(NameOf(*object)), Message(whole));
  co_return object;
}

env::Task<StatusOr<ListPage>> RestClient::ReadPage(std::shared_ptr<Parts> parts, Resource resource,
                                                   ListOptions options) {
  const Query query = {{"limit", std::to_string(options.limit)},
                       {"continue", options.continue_token},
                       {"labelSelector", options.selector.labels},
                       {"fieldSelector", options.selector.fields}};
  Request request = Request::Make("GET", CollectionPath(resource, options.ns), query, "", Json());
  request.is_list = true;
  DOHLE_CO_ASSIGN_OR_RETURN(Json response, co_await Perform(parts, std::move(request)));
  co_return PageOf(resource, std::move(response));
}

env::Task<StatusOr<std::unique_ptr<Watch>>> RestClient::OpenWatch(std::shared_ptr<Parts> parts,
                                                                  Resource resource, WatchOptions options) {
  const int64_t seconds = std::max<int64_t>(absl::ToInt64Seconds(parts->options.watch_duration), 1);
  const int64_t jitter = static_cast<int64_t>(parts->random.Below(static_cast<uint64_t>(seconds / 10 + 1)));
  const Query query = {{"watch", "true"},
                       {"allowWatchBookmarks", "true"},
                       {"resourceVersion", options.resource_version},
                       {"labelSelector", options.selector.labels},
                       {"fieldSelector", options.selector.fields},
                       {"timeoutSeconds", std::to_string(seconds + jitter)}};
  HttpRequest request;
  request.path = CollectionPath(resource, options.ns) + QueryString(query);
  DOHLE_CO_ASSIGN_OR_RETURN(HttpRequest http, parts->Authorized(std::move(request)));
  const auto stream = std::make_shared<WatchStream>();
  std::erase_if(parts->streams, [](const auto& watched) { return watched.expired(); });
  parts->streams.push_back(stream);
  stream->Begin(parts->watches->Start(std::move(http), stream));
  const std::shared_ptr<env::OneShot<Status>> opened = stream->opened();
  const std::optional<Status> status = co_await opened->WaitFor(parts->options.request_timeout);
  if (!status) {
    co_return MakeStatus(StatusCode::kDeadlineExceeded,
                         "cannot watch {}: the API server did not respond within {}", resource.plural,
                         absl::FormatDuration(parts->options.request_timeout));
  }
  DOHLE_CO_RETURN_IF_ERROR(parts->InvalidateCredentialsOnError(*status));
  co_return std::make_unique<RestWatch>(stream);
}

env::Task<Status> RestClient::Remove(std::shared_ptr<Parts> parts, Request request) {
  const StatusOr<Json> response = co_await Perform(std::move(parts), std::move(request));
  co_return response.status();
}

env::Task<StatusOr<Json>> RestClient::Get(Resource resource, ObjectName name) {
  return Perform(parts_, Request::Make("GET", ObjectPath(resource, name), {}, "", Json()));
}

env::Task<StatusOr<ListPage>> RestClient::List(Resource resource, ListOptions options) {
  return ReadPage(parts_, resource, std::move(options));
}

env::Task<StatusOr<std::unique_ptr<Watch>>> RestClient::StartWatch(Resource resource, WatchOptions options) {
  return OpenWatch(parts_, resource, std::move(options));
}

env::Task<StatusOr<Json>> RestClient::Create(Resource resource, Json object) {
  StatusOr<std::string> path = PathOf(resource, object, Subresource::kNone);
  if (path.ok()) path = CollectionPath(resource, FindString(object, "metadata.namespace"));
  return Perform(parts_, Request::Make("POST", std::move(path), {}, kJson, object));
}

env::Task<StatusOr<Json>> RestClient::Replace(Resource resource, Json object, Subresource subresource) {
  return Perform(parts_, Request::Make("PUT", PathOf(resource, object, subresource), {}, kJson, object));
}

env::Task<StatusOr<Json>> RestClient::Apply(Resource resource, Json object, ApplyOptions options) {
  const Query query = {{"fieldManager", options.field_manager},
                       {"force", options.force ? "true" : "false"},
                       {"dryRun", options.dry_run ? "All" : ""}};
  return Perform(parts_, Request::Make("PATCH", PathOf(resource, object, options.subresource), query,
                                       kApplyPatch, object));
}

env::Task<StatusOr<Json>> RestClient::MergePatch(Resource resource, ObjectName name, Json patch,
                                                 Subresource subresource) {
  return Perform(parts_,
                 Request::Make("PATCH", ObjectPath(resource, name, subresource), {}, kMergePatch, patch));
}

env::Task<Status> RestClient::Delete(Resource resource, ObjectName name, DeleteOptions options) {
  return Remove(parts_, Request::Make("DELETE", ObjectPath(resource, name), {}, kJson, BodyOf(options)));
}

std::optional<int64_t> RestClient::ServerClockOffsetMs() const { return parts_->server_clock_offset_ms; }

}  // namespace dohle::k8s
