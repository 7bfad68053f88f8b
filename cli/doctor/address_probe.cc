#include "cli/doctor/address_probe.h"

#include "lib/base/error_cause.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"

namespace dohle::cli {
namespace {

using kafka::client::ClusterView;

Diagnosis DiagnoseConnection(const Status& error) {
  if (CauseOf(error) == ErrorCause::kPodUnreachable)
    return {"kubernetes", error,
            "Check the Pods with `kubectl dohle status CLUSTER`, and check that you can run `kubectl "
            "port-forward`."};
  if (CauseOf(error) == ErrorCause::kUnresolvedName)
    return {"dns", error,
            "Check the host name and your DNS settings. The names of containers and Services resolve only "
            "inside their own network."};
  if (env::IsRefused(error))
    return {"tcp", error,
            "Check that the broker is running, that its setting `listeners` has this port, and that its "
            "container publishes the port."};
  return {"tcp", error, "Check that the host is up, and that no firewall or NetworkPolicy blocks the port."};
}

Diagnosis DiagnoseHandshake(const Status& error) {
  const Status rejected(StatusCode::kUnauthenticated, error.message());
  if (CauseOf(error) == ErrorCause::kTlsAlert)
    return {"tls", rejected,
            "The broker refused the handshake. Check the client certificate in ssl.keystore.location, and "
            "the versions of TLS."};
  if (CauseOf(error) == ErrorCause::kCertificateHost)
    return {"tls", rejected,
            "Use a host name that the broker's certificate lists, or add this host to the certificate's "
            "alternative names."};
  if (CauseOf(error) == ErrorCause::kCertificateTime)
    return {"tls", rejected, "Renew the broker's certificate, or correct the clock of this machine."};
  if (CauseOf(error) != ErrorCause::kCertificateUntrusted)
    return {"tls", error,
            "The listener probably does not use TLS. Choose another port, or set security.protocol to "
            "PLAINTEXT or SASL_PLAINTEXT."};
  return {
      "tls", rejected,
      "Set ssl.truststore.location to a file with the authority that has signed the broker's certificate."};
}

// `negotiated` is true if the broker has responded to ApiVersions, which a listener with SASL allows before the login.
Diagnosis DiagnoseRequest(const Status& error, const Access& access, bool negotiated) {
  const Status refused(StatusCode::kUnauthenticated, error.message());
  if (CauseOf(error) == ErrorCause::kMechanismDisabled)
    return {"login", error, "Set sasl.mechanism to one of those mechanisms."};
  if (CauseOf(error) == ErrorCause::kListenerWithoutSasl)
    return {"login", error, "Choose a port with SASL, or set security.protocol to PLAINTEXT or SSL."};
  if (absl::IsUnauthenticated(error))
    return {"login", error,
            "Check the credentials in sasl.jaas.config, and check that the user exists for this mechanism."};
  if (absl::IsDeadlineExceeded(error))
    return {"protocol", error,
            "The server accepts connections but does not respond. Check that the port belongs to a broker, "
            "and read that broker's log."};
  if (absl::IsUnimplemented(error))
    return {"protocol", error, "Use the port of a broker's listener for clients, not that of a controller."};
  if (negotiated && access.sasl_mechanism.empty()) {
    return {"login", refused,
            fmt::format("The listener probably requires a login. Set security.protocol={}, sasl.mechanism "
                        "and sasl.jaas.config.",
                        access.tls ? "SASL_SSL" : "SASL_PLAINTEXT")};
  }
  // With TLS 1.3, the client's handshake ends before the server has checked the client's certificate.
  if (access.tls != nullptr && absl::IsUnavailable(error))
    return {"tls", refused,
            "The listener probably requires a client certificate that it trusts. Set ssl.keystore.location "
            "to a valid one."};
  return {"protocol", Status(StatusCode::kUnavailable, error.message()),
          "Check that the port belongs to a broker. If its listener uses TLS, set security.protocol to SSL "
          "or SASL_SSL."};
}

env::Task<Status> TryLayer(Session& session, env::Transport& layer, env::Endpoint address) {
  const auto connection =
      co_await layer.Connect(*session.env().executors[0], address, session.options().timeout);
  co_return connection.status();
}

env::Task<Status> ReadView(Session& session, env::Transport& transport, env::Endpoint address,
                           ClusterView& view, bool& negotiated) {
  const absl::Duration timeout = session.options().timeout;
  kafka::client::NodeClient client(transport, *session.env().executors[0],
                                   {.connection = {"dohle", timeout, timeout}}, address);
  DOHLE_CO_RETURN_IF_ERROR(co_await client.Connect());
  negotiated = true;
  kafka::MetadataRequest request;
  const auto response = co_await client.Call<kafka::MetadataResponse>(std::move(request));
  if (!response.ok()) co_return response.status();
  view = {.cluster_id = std::string(response->message.cluster_id.value_or(kafka::Text()))};
  for (const auto& broker : response->message.brokers)
    view.brokers.push_back(
        {NodeId(broker.node_id), {std::string(broker.host), static_cast<uint16_t>(broker.port)}});
  co_return OkStatus();
}

}  // namespace

std::optional<Diagnosis> ProbeAddress(Session& session, const Access& access, const env::Endpoint& address,
                                      ClusterView& view) {
  bool negotiated = false;
  const Status error = session.Wait(ReadView(session, *access.transport, address, view, negotiated));
  if (error.ok()) return std::nullopt;
  if (const Status tcp = session.Wait(TryLayer(session, *access.tcp, address)); !tcp.ok())
    return DiagnoseConnection(tcp);
  if (access.tls != nullptr) {
    if (const Status tls = session.Wait(TryLayer(session, *access.tls, address)); !tls.ok())
      return DiagnoseHandshake(tls);
  }
  return DiagnoseRequest(error, access, negotiated);
}

}  // namespace dohle::cli
