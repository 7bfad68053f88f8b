#include "cli/decode/registry_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "broker/client_security/client_security.h"
#include "broker/server/config/config_providers.h"
#include "broker/server/config/properties.h"
#include "cli/core/session.h"
#include "lib/base/check.h"
#include "lib/base/java_text.h"
#include "lib/base/text_list.h"
#include "lib/env/posix/environment_variable.h"
#include "lib/http/http_client.h"
#include "lib/oauth/source.h"
#include "operator/k8s/json.h"
#include "operator/k8s/object.h"

namespace dohle::decode {
namespace {

constexpr std::string_view kRegistryPrefix = "schema.registry.";
constexpr char kRegistryUrlKey[] = "schema.registry.url";
constexpr absl::Duration kRegistryRequestTimeout = absl::Seconds(5);
// These three limits apply to a schema together with its references.
constexpr absl::Duration kSchemaFetchTimeout = absl::Seconds(10);
constexpr size_t kMaxSchemaFiles = 100;
constexpr size_t kMaxSchemaBytes = 2 << 20;

// Returns the properties that describe the registry. They lack its URL if there is no registry.
StatusOr<server::ConfigMap> RegistryProperties(const cli::Invocation& invocation, cli::Session& session) {
  server::ConfigMap properties = session.ClientProperties();
  const auto own = properties.find(kRegistryUrlKey);
  const std::string choice =
      invocation.Value(kRegistryFlag.names,
                       own == properties.end() ? session.terminal().Variable("DOHLE_SCHEMA_REGISTRY") : "");
  if (choice.empty()) return properties;
  if (choice == "none") return server::ConfigMap();
  if (choice.find("://") != choice.npos) {
    // The credentials for one registry must not reach another one.
    if (own != properties.end() && own->second != choice) properties.clear();
    properties[kRegistryUrlKey] = choice;
    return properties;
  }
  const StatusOr<std::string> text = session.terminal().ReadFile(choice, server::kMaxPropertiesBytes);
  if (!text.ok())
    return InvalidArgumentError("it has no http:// or https://, and is no file: {}", Message(text.status()));
  DOHLE_ASSIGN_OR_RETURN(properties, server::ParseProperties(*text));
  if (!properties.contains(kRegistryUrlKey))
    return InvalidArgumentError("{} lacks {}", choice, kRegistryUrlKey);
  return properties;
}

// Returns the registry's own properties without their prefix, and with their placeholders replaced.
StatusOr<server::ConfigMap> RegistrySettings(const cli::Invocation& invocation, cli::Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const server::ConfigMap properties, RegistryProperties(invocation, session));
  server::ConfigMap settings;
  if (!properties.contains(kRegistryUrlKey)) return settings;
  DOHLE_ASSIGN_OR_RETURN(const auto providers,
                         server::ConfigProviders::Create(properties, env::EnvironmentVariables()));
  for (const auto& [key, value] : properties) {
    const bool prefixed = key.starts_with(kRegistryPrefix);
    if (!prefixed && key != "basic.auth.user.info") continue;
    std::vector<std::string> secrets;
    DOHLE_ASSIGN_OR_RETURN(settings[key.substr(prefixed ? kRegistryPrefix.size() : 0)],
                           providers.ResolveStatic(session.env().file_system, value, &secrets));
  }
  return settings;
}

// Removes "USER:PASSWORD@" from `url`, and returns those credentials.
std::optional<std::string> TakeUserInfo(std::string& url) {
  if (url.find("://") == url.npos) return std::nullopt;
  const size_t start = url.find("://") + 3, at = url.rfind('@', url.find('/', start));
  if (at == url.npos || at < start) return std::nullopt;
  std::string info = oauth::DecodePercents(url.substr(start, at - start));
  url.erase(start, at + 1 - start);
  return info;
}

std::string PathSegment(std::string_view text) {
  std::string segment;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool plain = absl::ascii_isalnum(byte) || c == '-' || c == '_' || c == '.';
    segment += plain ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  return segment;
}

Status RegistryRefusal(std::string_view path, const http::HttpClientResponse& response) {
  if (response.status == 401)
    return absl::UnavailableError("the schema registry refused the login. Check basic.auth.user.info");
  const std::string message = k8s::FindString(k8s::ReadJson(response.body), "message");
  const bool overloaded = response.status == 429 || response.status >= 502;
  return MakeStatus(overloaded ? StatusCode::kUnavailable : StatusCode::kNotFound,
                    "the schema registry responded to {} with the HTTP status {}{}", path, response.status,
                    message.empty() ? "" : " (" + message + ")");
}

}  // namespace

struct RegistryClient::Collection {
  env::MonotonicTime deadline;
  std::set<std::string> paths = {};
  size_t bytes = 0;
  SchemaSource source = {};
};

RegistryClient::RegistryClient(env::Env& env)
    : env_(env), security_(std::make_unique<server::ClientSecurity>(env)) {}

RegistryClient::~RegistryClient() = default;

StatusOr<std::unique_ptr<RegistryClient>> RegistryClient::Open(const cli::Invocation& invocation,
                                                               cli::Session& session) {
  const auto invalid = [](std::string_view reason) {
    if (reason.ends_with('.')) reason.remove_suffix(1);
    return InvalidArgumentError(
        "Cannot use the schema registry: {}. Correct its settings, or pass --schema-registry none.", reason);
  };
  StatusOr<server::ConfigMap> loaded = RegistrySettings(invocation, session);
  if (!loaded.ok()) return invalid(Message(loaded.status()));
  server::ConfigMap& settings = *loaded;
  std::unique_ptr<RegistryClient> client(new RegistryClient(session.env()));
  client->request_timeout_ = std::min(session.options().timeout, kRegistryRequestTimeout);
  bool tls = false;
  for (const std::string_view part : NonEmptyParts(settings["url"])) {
    std::string text(JavaTrim(part));
    const std::string user = TakeUserInfo(text).value_or(settings["basic.auth.user.info"]);
    std::optional<oauth::Url> url = oauth::ParseUrl(text);
    if (!url || url->scheme == oauth::Url::Scheme::kFile || url->path.find('?') != url->path.npos)
      return invalid("its URL must have the form http[s]://HOST[:PORT][/PATH]");
    if (url->path.ends_with('/')) url->path.pop_back();
    client->addresses_.push_back({url->server, url->scheme == oauth::Url::Scheme::kHttps, url->path,
                                  user.empty() ? "" : "Basic " + absl::Base64Escape(user)});
    tls |= client->addresses_.back().tls;
  }
  if (client->addresses_.empty()) return nullptr;
  if (!tls) return client;
  settings["security.protocol"] = "SSL";
  const Status secured = client->security_->Load(std::move(settings), {});
  if (!secured.ok()) return invalid(fmt::format("schema.registry.ssl.* is invalid: {}", Message(secured)));
  return client;
}

env::Task<StatusOr<SchemaSource>> RegistryClient::Fetch(std::string path) {
  Collection collection{env_.clock.Now() + kSchemaFetchTimeout};
  DOHLE_CO_RETURN_IF_ERROR(co_await Collect(std::move(path), &collection));
  DOHLE_CHECK(!collection.source.texts.empty());
  co_return std::move(collection.source);
}

env::Task<Status> RegistryClient::Collect(std::string path, Collection* collection) {
  if (!collection->paths.insert(path).second) co_return OkStatus();
  if (collection->paths.size() > kMaxSchemaFiles)
    co_return InvalidArgumentError("the schema has {} or more references", kMaxSchemaFiles);
  DOHLE_CO_ASSIGN_OR_RETURN(const std::string body, co_await Get(path, collection->deadline));
  collection->bytes += body.size();
  if (collection->bytes > kMaxSchemaBytes)
    co_return InvalidArgumentError("the schema and its references exceed {} MiB", kMaxSchemaBytes >> 20);
  const k8s::Json response = k8s::ReadJson(body);
  std::string text = k8s::FindString(response, "schema");
  if (text.empty()) co_return InvalidArgumentError("the schema registry returned no schema for {}", path);
  if (collection->paths.size() == 1)
    collection->source.type = k8s::FindString(response, "schemaType", "AVRO");
  for (const k8s::Json& reference : k8s::FindList(response, "references")) {
    if (collection->source.type == "JSON") break;  // Its payloads are readable without any schema.
    // Old records can outlive the version of a subject.
    std::string referenced = fmt::format("/subjects/{}/versions/{}?deleted=true",
                                         PathSegment(k8s::FindString(reference, "subject")),
                                         k8s::FindInt(reference, "version", -1));
    DOHLE_CO_RETURN_IF_ERROR(co_await Collect(std::move(referenced), collection));
  }
  collection->source.texts.push_back(std::move(text));
  co_return OkStatus();
}

env::Task<StatusOr<std::string>> RegistryClient::Get(std::string path, env::MonotonicTime deadline) {
  Status failure = absl::UnavailableError("the schema registry is too slow");
  for (size_t tried = 0; tried < addresses_.size() && env_.clock.Now() < deadline; ++tried) {
    const size_t index = preferred_;
    const Address& address = addresses_[index];
    http::HttpGetOptions options;
    options.timeout = std::min(request_timeout_, deadline - env_.clock.Now());
    if (!address.authorization.empty()) options.headers.emplace_back("Authorization", address.authorization);
    auto request = http::HttpGet(address.tls ? security_->transport() : env_.transport, *env_.executors[0],
                                 address.server, address.prefix + path, std::move(options));
    StatusOr<http::HttpClientResponse> response = co_await std::move(request);
    if (response.ok() && response->status == 200) co_return std::move(response->body);
    if (response.ok()) {
      failure = RegistryRefusal(path, *response);
    } else if (absl::IsResourceExhausted(response.status())) {
      failure = InvalidArgumentError("cannot read {}: {}", path, Message(response.status()));
    } else {
      failure = UnavailableError("cannot reach the schema registry at {}: {}", env::ToString(address.server),
                                 Message(response.status()));
    }
    if (!absl::IsUnavailable(failure)) break;
    preferred_ = (index + 1) % addresses_.size();
  }
  co_return failure;
}

}  // namespace dohle::decode
