#include "operator/reconcile/controllers/topic/external_cluster.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/text_list.h"
#include "operator/k8s/object.h"

namespace dohle::reconcile {
namespace {

bool IsMeantForServers(const k8s::Json& secret, std::string_view servers) {
  const StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(secret);
  if (!meta.ok()) return false;
  std::set<std::string_view> permitted;
  for (const std::string_view server : NonEmptyParts(meta->Annotation(kBootstrapServersAnnotation)))
    permitted.insert(Trimmed(server));
  return std::ranges::all_of(NonEmptyParts(servers),
                             [&](std::string_view server) { return permitted.contains(server); });
}

// Copies the credentials from `secret`. Besides the keys of Kubernetes' own types of Secrets, it accepts
// those of a User's Secret.
Status ReadClientCredentials(const api::TopicAuthentication& authentication, const k8s::Json& secret,
                             ClientSecurity& security) {
  using Type = api::TopicAuthenticationType;
  std::map<std::string, std::string> data = k8s::DecodedSecretData(secret);
  if (authentication.type == Type::kTls) {
    const std::string stem = data.contains("tls.crt") ? "tls" : "user";
    security.certificate = data[stem + ".crt"];
    security.private_key = data[stem + ".key"];
    if (!security.certificate.empty() && !security.private_key.empty()) return OkStatus();
    return FailedPreconditionError(
        "The Secret {} needs the keys tls.crt and tls.key, or user.crt and user.key.",
        authentication.secret_name);
  }
  security.sasl_mechanism = authentication.SaslMechanism();
  security.user_name = data.contains("username") ? data["username"] : authentication.secret_name;
  security.password = data["password"];
  if (!security.password.empty()) return OkStatus();
  return FailedPreconditionError("The Secret {} needs the key password.", authentication.secret_name);
}

}  // namespace

ExternalCluster::ExternalCluster(k8s::Client& client, const env::Clock& clock, const TopicResource& topic,
                                 const NamespaceAllowList& allowed)
    : client_(client),
      clock_(clock),
      ns_(topic.meta.name.ns),
      tls_(topic.spec.tls),
      authentication_(topic.spec.authentication) {
  cluster_.external = true;
  cluster_.name = cluster_.bootstrap = topic.spec.bootstrap_servers.value_or("");
  if (!Allows(allowed, ns_)) {
    cluster_.state = KafkaCluster::State::kNotAllowed;
    cluster_.message = fmt::format(
        "Topics in the namespace {} may not use spec.bootstrapServers, so the operator leaves the topic "
        "unchanged. Ask an administrator to add the namespace to bootstrapServersNamespaces in the "
        "operator's chart, or to its flag --bootstrap-servers-namespaces.",
        ns_);
  } else if (tls_ || authentication_) {
    cluster_.state = KafkaCluster::State::kNoCredentials;
  }
}

env::Task<void> ExternalCluster::Refresh() {
  using State = KafkaCluster::State;
  if (cluster_.state == State::kNotAllowed || (!tls_ && !authentication_) || clock_.Now() < next_read_)
    co_return;
  StatusOr<ClientSecurity> security = co_await ReadSecurity();
  next_read_ = clock_.Now() + kSecretsMaxAge;
  if (security.ok()) {
    cluster_.state = State::kReady;
    cluster_.security = std::make_shared<const ClientSecurity>(*std::move(security));
  } else if (absl::IsFailedPrecondition(security.status()) || cluster_.state != State::kReady) {
    cluster_.state = State::kNoCredentials;
    cluster_.security = nullptr;
    cluster_.message = Message(security.status());
  }
}

env::Task<StatusOr<ClientSecurity>> ExternalCluster::ReadSecurity() {
  ClientSecurity security;
  security.tls = tls_.has_value();
  if (tls_ && tls_->ca_secret_name) {
    DOHLE_CO_ASSIGN_OR_RETURN(const k8s::Json secret, co_await ReadSecret(*tls_->ca_secret_name));
    security.trusted_certificates = k8s::DecodedSecretData(secret)["ca.crt"];
    if (security.trusted_certificates.empty()) {
      co_return FailedPreconditionError("The Secret {} does not exist, or lacks the key ca.crt.",
                                        *tls_->ca_secret_name);
    }
  }
  if (!authentication_) co_return security;
  // Validation reports this mistake too. But the operator also connects for an invalid Topic when that Topic
  // is deleted, so check again before sending the credentials.
  if (authentication_->NeedsTls() && !tls_)
    co_return absl::FailedPreconditionError("This type of spec.authentication requires spec.tls.");
  DOHLE_CO_ASSIGN_OR_RETURN(const k8s::Json secret, co_await ReadSecret(authentication_->secret_name));
  // A missing Secret and a missing annotation get the same message, so that a Topic's status does not reveal
  // which Secrets exist.
  if (!IsMeantForServers(secret, cluster_.bootstrap)) {
    co_return FailedPreconditionError(
        "The Secret {0} does not exist, or does not permit these servers. To permit them, "
        "give it the annotation {1} with the value {2}",
        authentication_->secret_name, kBootstrapServersAnnotation, cluster_.bootstrap);
  }
  DOHLE_CO_RETURN_IF_ERROR(ReadClientCredentials(*authentication_, secret, security));
  co_return security;
}

env::Task<StatusOr<k8s::Json>> ExternalCluster::ReadSecret(std::string name) {
  // An empty name would turn the request into a list.
  if (name.empty()) co_return k8s::Json::object();
  const k8s::ObjectName object{ns_, name};
  StatusOr<k8s::Json> secret = co_await client_.Get(k8s::kSecrets, object);
  if (secret.ok()) co_return secret;
  if (absl::IsNotFound(secret.status())) co_return k8s::Json::object();
  co_return UnavailableError("Cannot read the Secret {}: {}", name, Message(secret.status()));
}

}  // namespace dohle::reconcile
