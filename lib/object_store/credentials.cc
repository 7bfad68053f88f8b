#include "lib/object_store/credentials.h"

#include <fmt/format.h>
#include <jansson.h>

#include <memory>
#include <pugixml.hpp>

#include "absl/strings/escaping.h"
#include "lib/base/parse_number.h"

namespace dohle::object_store {
namespace {

using ServiceKind = IdentityService::Kind;

bool IsUsable(const Credential& credential) {
  return !credential.secret.empty() &&
         (credential.kind != Credential::Kind::kAccessKey || !credential.key_id.empty()) &&
         IsVisibleAscii(credential.key_id + credential.session_token);
}

// Returns the strings and integers in a JSON object.
Fields JsonFields(std::string_view text) {
  Fields fields;
  json_t* const root = json_loadb(text.data(), text.size(), 0, nullptr);
  for (void* it = json_object_iter(root); it != nullptr; it = json_object_iter_next(root, it)) {
    const json_t* const value = json_object_iter_value(it);
    if (json_is_string(value)) fields[json_object_iter_key(it)] = json_string_value(value);
    if (json_is_integer(value)) fields[json_object_iter_key(it)] = std::to_string(json_integer_value(value));
  }
  json_decref(root);
  return fields;
}

// Returns the fields of the credentials or of the error in a response of Amazon's STS.
Fields StsFields(std::string_view text) {
  Fields fields;
  pugi::xml_document document;
  if (!document.load_buffer(text.data(), text.size())) return fields;
  for (const char* path : {"AssumeRoleWithWebIdentityResult/Credentials", "Error"}) {
    for (const pugi::xml_node field : document.document_element().first_element_by_path(path))
      fields[field.name()] = field.child_value();
  }
  return fields;
}

}  // namespace

StatusOr<Credential> FindStaticCredential(Scheme scheme, const Variables& variables,
                                          std::string_view origin) {
  const bool azure = scheme == Scheme::kAzure;
  const std::string_view first_name = azure ? kAzureStorageKey : kAwsAccessKeyId;
  const std::string_view second_name = azure ? kAzureStorageSasToken : kAwsSecretAccessKey;
  const std::string first = ValueOf(variables, first_name);
  const std::string second = ValueOf(variables, second_name);
  Credential credential{.origin = fmt::format("the credentials in {}", origin)};
  if (!azure) {
    credential.key_id = first;
    credential.secret = second;
    if (scheme == Scheme::kS3) credential.session_token = ValueOf(variables, kAwsSessionToken);
  } else if (!first.empty()) {
    credential.kind = Credential::Kind::kAzureSharedKey;
    if (!absl::Base64Unescape(first, &credential.secret)) credential.secret.clear();
  } else if (IsVisibleAscii(second)) {
    credential.kind = Credential::Kind::kAzureSas;
    credential.secret = second.substr(second.starts_with('?') ? 1 : 0);
  }
  if (IsUsable(credential)) return credential;
  return MakeStatus(first.empty() && second.empty() ? StatusCode::kNotFound : StatusCode::kPermissionDenied,
                    "{} lacks a valid {} {} {}", origin, first_name, azure ? "or" : "and", second_name);
}

std::optional<IdentityService> FindIdentityService(Scheme scheme, const Variables& environment,
                                                   std::string_view region) {
  const auto variable = [&](std::string_view name, std::string_view fallback = "") {
    return ValueOf(environment, name, fallback);
  };
  if (scheme == Scheme::kGcs) {
    return IdentityService{ServiceKind::kGoogleMetadata, "the service account of Google's metadata server",
                           fmt::format("http://{}/computeMetadata/v1/instance/service-accounts/default/token",
                                       variable("GCE_METADATA_HOST", "metadata.google.internal"))};
  }
  if (scheme == Scheme::kAzure) {
    const std::string file = variable("AZURE_FEDERATED_TOKEN_FILE");
    if (file.empty()) return std::nullopt;
    std::string host = variable("AZURE_AUTHORITY_HOST", "https://login.microsoftonline.com");
    if (host.ends_with('/')) host.pop_back();
    const std::string client = variable("AZURE_CLIENT_ID");
    return IdentityService{
        ServiceKind::kAzureFederation,
        "the workload identity " + client,
        fmt::format("{}/{}/oauth2/v2.0/token", host, variable("AZURE_TENANT_ID")),
        file,
        {{"client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"},
         {"client_id", client},
         {"grant_type", "client_credentials"},
         {"scope", "https://storage.azure.com/.default"}}};
  }
  if (const std::string file = variable("AWS_WEB_IDENTITY_TOKEN_FILE"); !file.empty()) {
    const std::string role = variable("AWS_ROLE_ARN");
    return IdentityService{
        ServiceKind::kAwsWebIdentity,
        "the role " + role,
        variable("AWS_ENDPOINT_URL_STS", "https://" + AwsHost("sts", variable("AWS_REGION", region))),
        file,
        {{"Action", "AssumeRoleWithWebIdentity"},
         {"RoleArn", role},
         {"RoleSessionName", variable("AWS_ROLE_SESSION_NAME", "dohle")},
         {"Version", "2011-06-15"}}};
  }
  const std::string url = variable("AWS_CONTAINER_CREDENTIALS_FULL_URI");
  if (url.empty()) return std::nullopt;
  return IdentityService{ServiceKind::kEksPodIdentity, "the role of EKS Pod Identity", url,
                         variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE")};
}

StatusOr<HttpRequest> IdentityRequest(const IdentityService& service, const std::string& token) {
  const StatusOr<Endpoint> target = ParseEndpoint(service.url);
  if (!target.ok())
    return absl::PermissionDeniedError("the environment has no valid URL for the identity service");
  if (!IsVisibleAscii(token))
    return absl::PermissionDeniedError(service.token_file + " contains no valid token");
  HttpRequest request{.target = *target, .timeout = absl::Seconds(10)};
  if (service.kind == ServiceKind::kEksPodIdentity) {
    request.headers["authorization"] = token;
  } else if (service.kind == ServiceKind::kGoogleMetadata) {
    request.headers["metadata-flavor"] = "Google";
  } else {
    Fields form = service.form;
    form[service.kind == ServiceKind::kAwsWebIdentity ? "WebIdentityToken" : "client_assertion"] = token;
    request.method = "POST";
    request.headers["content-type"] = "application/x-www-form-urlencoded";
    request.body = std::make_shared<ObjectContent>(ObjectContent{.bytes = EncodeFields(form)});
  }
  return request;
}

StatusOr<Credential> ParseIdentityResponse(const IdentityService& service, const HttpResponse& response,
                                           absl::Time now) {
  const bool sts = service.kind == ServiceKind::kAwsWebIdentity;
  const Fields fields = sts ? StsFields(response.body) : JsonFields(response.body);
  if (response.status != 200) {
    const std::string code = ValueOf(fields, sts ? "Code" : "error");
    const bool refused = response.status / 100 == 4 && response.status != 429 && code != "Throttling" &&
                         code != "IDPCommunicationError";
    return MakeStatus(refused ? StatusCode::kPermissionDenied : StatusCode::kUnavailable,
                      "{} responded with {}{}", service.url, DescribeStatus(response.status, code),
                      refused ? "; check that the identity trusts the service account" : "");
  }
  Credential credential{.origin = service.name};
  if (sts || service.kind == ServiceKind::kEksPodIdentity) {
    credential.key_id = ValueOf(fields, "AccessKeyId");
    credential.secret = ValueOf(fields, "SecretAccessKey");
    credential.session_token = ValueOf(fields, sts ? "SessionToken" : "Token");
    absl::Time expiry;
    const bool parsed = absl::ParseTime(absl::RFC3339_full, ValueOf(fields, "Expiration"), &expiry, nullptr);
    credential.lifetime = parsed ? expiry - now : absl::ZeroDuration();
  } else {
    credential.kind = Credential::Kind::kBearerToken;
    credential.secret = ValueOf(fields, "access_token");
    credential.lifetime = absl::Seconds(ParseNumber<int32_t>(ValueOf(fields, "expires_in")).value_or(0));
  }
  if (!IsUsable(credential) || !IsVisibleAscii(credential.secret) ||
      credential.lifetime <= absl::ZeroDuration())
    return UnavailableError("{} responded with a malformed or expired credential", service.url);
  return credential;
}

std::string AwsHost(std::string_view service, std::string_view region) {
  return fmt::format("{}.{}.amazonaws.com{}", service, region, region.starts_with("cn-") ? ".cn" : "");
}

}  // namespace dohle::object_store
