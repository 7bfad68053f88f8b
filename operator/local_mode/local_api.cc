#include "operator/local_mode/local_api.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/escaping.h"
#include "lib/base/shell_word.h"
#include "lib/http/http_client.h"
#include "lib/kafka/scram.h"
#include "operator/k8s/object.h"
#include "operator/local/kinds.h"
#include "operator/local_mode/local_advice.h"

namespace dohle {
namespace {

using k8s::FindString;
using k8s::Json;

// The HTTP server reads no bodies, so the query is the call as JSON in Base64.
constexpr std::string_view kApiPath = "/api";

std::string NewApiSecret() { return absl::BytesToHexString(kafka::SecureRandomBytes(16)); }

env::Task<StatusOr<Json>> CallStore(k8s::Client* store, Json call) {
  const local::Kind* kind = local::FindKind(FindString(call, "apiVersion"), FindString(call, "kind"));
  if (kind == nullptr)
    co_return MakeStatus(StatusCode::kNotFound, "local mode has no kind {}", FindString(call, "kind"));
  const std::string verb = FindString(call, "verb");
  const k8s::ObjectName name = k8s::NameOf(call);
  if (verb == "get") co_return co_await store->Get(kind->resource, name);
  if (verb == "patch")
    co_return co_await store->MergePatch(kind->resource, name, call["patch"], k8s::Subresource::kNone);
  if (verb != "list") co_return absl::InvalidArgumentError("the operator does not understand the request");
  k8s::ListOptions options;
  options.ns = name.ns;
  options.selector = {FindString(call, "labels"), FindString(call, "fields")};
  options.limit = static_cast<int>(k8s::FindInt(call, "limit", options.limit));
  options.continue_token = FindString(call, "continue");
  DOHLE_CO_ASSIGN_OR_RETURN(k8s::ListPage page, co_await store->List(kind->resource, options));
  Json list;
  list["items"] = std::move(page.items);
  list["resourceVersion"] = page.resource_version;
  list["continue"] = page.continue_token;
  co_return list;
}

class LocalApiClient final : public k8s::Client {
 public:
  LocalApiClient(env::Env& env, LocalApiOptions options) : env_(env), options_(std::move(options)) {}

  env::Task<StatusOr<Json>> Get(k8s::Resource resource, k8s::ObjectName name) override {
    return Send("get", k8s::NewObject(resource, name));
  }

  env::Task<StatusOr<k8s::ListPage>> List(k8s::Resource resource, k8s::ListOptions options) override {
    Json call = k8s::NewObject(resource, {options.ns, ""});
    call["labels"] = options.selector.labels;
    call["fields"] = options.selector.fields;
    call["limit"] = options.limit;
    call["continue"] = options.continue_token;
    DOHLE_CO_ASSIGN_OR_RETURN(const Json list, co_await Send("list", std::move(call)));
    const Json& items = k8s::FindList(list, "items");
    k8s::ListPage page;
    for (const Json& item : items) AdaptAdviceIn(page.items.emplace_back(item), options_.tool);
    page.resource_version = FindString(list, "resourceVersion");
    page.continue_token = FindString(list, "continue");
    co_return page;
  }

  env::Task<StatusOr<Json>> MergePatch(k8s::Resource resource, k8s::ObjectName name, Json patch,
                                       k8s::Subresource subresource) override {
    if (subresource != k8s::Subresource::kNone) return Refuse();
    Json call = k8s::NewObject(resource, name);
    call["patch"] = std::move(patch);
    return Send("patch", std::move(call));
  }

  env::Task<StatusOr<std::unique_ptr<k8s::Watch>>> StartWatch(k8s::Resource, k8s::WatchOptions) override {
    co_return Unsupported();
  }
  env::Task<StatusOr<Json>> Create(k8s::Resource, Json) override { return Refuse(); }
  env::Task<StatusOr<Json>> Replace(k8s::Resource, Json, k8s::Subresource) override { return Refuse(); }
  env::Task<StatusOr<Json>> Apply(k8s::Resource, Json, k8s::ApplyOptions) override { return Refuse(); }
  env::Task<Status> Delete(k8s::Resource, k8s::ObjectName, k8s::DeleteOptions) override {
    co_return Unsupported();
  }

 private:
  static Status Unsupported() { return absl::UnimplementedError("local mode does not support this request"); }
  static env::Task<StatusOr<Json>> Refuse() { co_return Unsupported(); }

  Status NotRunning() const {
    return UnavailableError(
        "no operator is running for {0}, so the state of its Clusters is unknown. Start one with `make run` "
        "or `dohle-operator --local {0}`. For a Cluster on Kubernetes, use `kubectl dohle`",
        ShellWord(options_.directory));
  }

  env::Task<StatusOr<Json>> Send(const char* verb, Json call) {
    const StatusOr<std::string> text =
        env_.file_system.ReadFileToString(ApiAccessFile(options_.data_directory));
    if (absl::IsNotFound(text.status())) co_return NotRunning();
    if (!text.ok()) co_return text.status();
    const Json access = k8s::ReadJson(*text);
    const env::Endpoint address{FindString(access, "host"),
                                static_cast<uint16_t>(k8s::FindInt(access, "port", 0))};
    // An operator listens only on loopback, so another host comes from a file that was copied or forged.
    if (!http::IsLoopbackHost(ToString(address))) co_return NotRunning();
    call["verb"] = verb;
    const std::string target =
        fmt::format("{}?{}", kApiPath, absl::WebSafeBase64Escape(k8s::WriteJson(call)));
    http::HttpGetOptions get;
    get.timeout = options_.timeout;
    get.max_body_bytes = k8s::kMaxListBytes;
    get.headers.emplace_back("Authorization", "Bearer " + FindString(access, "token"));
    const auto response = co_await http::HttpGet(env_.transport, *env_.executors[0], address, target, get);
    if (env::IsRefused(response.status())) co_return NotRunning();
    if (!response.ok()) {
      co_return UnavailableError("the operator for {} does not respond: {}", options_.directory,
                                 Message(response.status()));
    }
    if (response->status == 431)
      co_return absl::InvalidArgumentError("the request is too large for local mode");
    StatusOr<Json> body = k8s::ParseJson(response->body);
    if (!body.ok() || !http::MatchesSecret(FindString(*body, "proof"), FindString(access, "proof")))
      co_return NotRunning();
    if (const int64_t code = k8s::FindInt(*body, "code", 0); code != 0)
      co_return MakeStatus(static_cast<StatusCode>(code), "{}", FindString(*body, "message"));
    Json& result = (*body)["result"];
    AdaptAdviceIn(result, options_.tool);
    co_return std::move(result);
  }

  env::Env& env_;
  const LocalApiOptions options_;
};

}  // namespace

std::string ApiAccessFile(const std::string& data_directory) {
  return env::JoinPath(data_directory, "api-access");
}

std::string LocalModeFlags(const std::string& directory, const std::string& data_directory) {
  return "--local " + ShellWord(directory) +
         (data_directory.empty() ? "" : " --data " + ShellWord(data_directory));
}

LocalApiServer::LocalApiServer() : token_(NewApiSecret()), proof_(NewApiSecret()) {}

http::HttpRoute LocalApiServer::Route(k8s::Client* store) const {
  return {.path = std::string(kApiPath),
          .check = http::RequireLoopbackHost,
          .request_handler = [this, store](http::HttpRequest request) {
            return Serve(store, std::move(request));
          }};
}

Status LocalApiServer::Publish(env::FileSystem& files, const std::string& data_directory,
                               const env::Endpoint& address) const {
  const Json access = {{"host", address.host}, {"port", address.port}, {"token", token_}, {"proof", proof_}};
  return files.WriteFileAtomically(ApiAccessFile(data_directory), k8s::WriteJson(access));
}

env::Task<http::HttpResponse> LocalApiServer::Serve(k8s::Client* store, http::HttpRequest request) const {
  http::HttpResponse response;
  if (!http::MatchesSecret(request.authorization, "Bearer " + token_)) {
    response.status = 403;
    response.body = "the request lacks the token of this operator\n";
    co_return response;
  }
  // A query that cannot be decoded names no kind, which CallStore() reports.
  std::string text;
  absl::WebSafeBase64Unescape(request.target.substr(request.target.find('?') + 1), &text);
  const Json call = k8s::ParseJson(text).value_or(Json());
  StatusOr<Json> result = co_await CallStore(store, call);
  Json body;
  body["proof"] = proof_;
  body["code"] = static_cast<int>(result.status().code());
  body["message"] = std::string(Message(result.status()));
  if (result.ok()) body["result"] = *std::move(result);
  response.content_type = "application/json";
  response.body = k8s::WriteJson(body);
  co_return response;
}

std::unique_ptr<k8s::Client> MakeLocalApiClient(env::Env& env, LocalApiOptions options) {
  return std::make_unique<LocalApiClient>(env, std::move(options));
}

}  // namespace dohle
