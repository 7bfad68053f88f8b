#include "operator/k8s/credential_plugin.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/escaping.h"
#include "operator/k8s/object.h"

namespace dohle::k8s {
namespace {

// The environment variable that passes the ExecCredential request to the plugin.
constexpr char kRequestVariable[] = "KUBERNETES_EXEC_INFO";

std::string RequestOf(const CredentialPlugin& plugin, bool interactive, const ServerAccess& access) {
  Json request = {{"apiVersion", plugin.api_version}, {"kind", "ExecCredential"}};
  request["spec"]["interactive"] = interactive;
  if (plugin.provide_cluster_info) {
    Json& cluster = request["spec"]["cluster"];
    cluster["server"] = access.server;
    if (!access.ca.empty()) cluster["certificate-authority-data"] = absl::Base64Escape(access.ca);
    if (!access.tls_server_name.empty()) cluster["tls-server-name"] = access.tls_server_name;
    if (access.skip_verification) cluster["insecure-skip-tls-verify"] = true;
  }
  return WriteJson(request);
}

}  // namespace

Status RunCredentialPlugin(const CredentialPlugin& plugin, const PluginHost& host, ServerAccess* access) {
  const std::string& program = plugin.invocation.argv.front();
  if (plugin.api_version != "client.authentication.k8s.io/v1" &&
      plugin.api_version != "client.authentication.k8s.io/v1beta1") {
    return InvalidArgumentError(
        "the credential plugin {} uses the unsupported API version \"{}\". Regenerate the kubeconfig",
        program, plugin.api_version);
  }
  if (plugin.interactive_mode == "Always" && !host.terminal) {
    return InvalidArgumentError(
        "the credential plugin {} needs interactive input, but standard input is not a terminal", program);
  }
  env::CommandSpec invocation = plugin.invocation;
  invocation.inherit_stdin = host.terminal && plugin.interactive_mode != "Never";
  invocation.environment.emplace_back(kRequestVariable, RequestOf(plugin, invocation.inherit_stdin, *access));
  const StatusOr<std::string> printed = host.run_program(invocation);
  if (absl::IsNotFound(printed.status()) && !plugin.install_hint.empty()) {
    return MakeStatus(StatusCode::kNotFound, "{}\n{}", Message(printed.status()), plugin.install_hint);
  }
  DOHLE_RETURN_IF_ERROR(printed.status());
  const StatusOr<Json> response = ParseJson(*printed);
  if (!response.ok() || FindString(*response, "kind") != "ExecCredential") {
    return InvalidArgumentError("the credential plugin {} did not return an ExecCredential", program);
  }
  std::string token = FindString(*response, "status.token");
  std::string certificate = FindString(*response, "status.clientCertificateData");
  std::string key = FindString(*response, "status.clientKeyData");
  if (certificate.empty() != key.empty() || (token.empty() && certificate.empty())) {
    return InvalidArgumentError(
        "the credential plugin {} returned neither a token nor a certificate with its key", program);
  }
  access->token = std::move(token);
  if (certificate.empty()) return OkStatus();
  access->client_certificate = std::move(certificate);
  access->client_key = std::move(key);
  return OkStatus();
}

}  // namespace dohle::k8s
