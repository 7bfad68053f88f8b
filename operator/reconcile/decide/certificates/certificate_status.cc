#include "operator/reconcile/decide/certificates/certificate_status.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/k8s/object.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/resources/secrets.h"

namespace dohle::reconcile {
namespace {

// The operator is not notified when a node has loaded a file or when a missing Secret has been created, so it
// polls at this interval.
constexpr int64_t kCertificatePollMs = 1000;

// Collects the entries and the problems. The first problem is the one that the condition reports.
class CertificateReporter {
 public:
  CertificateReporter(const ClusterResource& cluster, const CertificatePass& pass)
      : cluster_(cluster), pass_(pass), node_secret_(resources::NodeSecretName(cluster.meta.name.name)) {
    report_.used = true;
  }

  CertificateReport Report(const Inventory* inventory) && {
    if (!pass_.failure.ok()) AddFailure(pass_.failure);
    if (inventory == nullptr) {
      report_.entries = cluster_.status.certificates;
      report_.unusable_secrets[node_secret_] = Message(pass_.failure);
      return std::move(report_);
    }
    if (!inventory->frozen.ok()) AddFailure(inventory->frozen);
    for (const size_t which : {kClusterCa, kClientsCa}) AddAuthority(*inventory, which);
    AddNodeFiles(inventory->nodes);
    for (const api::Listener& listener : cluster_.spec.listeners) {
      const auto named = inventory->listeners.find(listener.name);
      if (named != inventory->listeners.end() && listener.tls && listener.tls->secret_name)
        AddNamedCertificate(listener, named->second);
    }
    AddNodeStates();
    if (report_.ready) {
      report_.reason = progress_.empty() ? kReasonHealthy : kReasonReplacingAuthority;
      report_.message =
          progress_.empty() ? "All certificates are valid." : fmt::format("{}", fmt::join(progress_, " "));
    }
    return std::move(report_);
  }

 private:
  void AddProblem(std::string_view reason, std::string clause, bool transient = false) {
    if (!std::exchange(report_.ready, false)) return;
    report_.reason = reason;
    report_.message = AsSentence(std::move(clause));
    report_.transient = transient;
  }

  void AddFailure(const Status& failure) {
    const bool content =
        absl::IsNotFound(failure) || absl::IsInvalidArgument(failure) || absl::IsFailedPrecondition(failure);
    // A missing Secret is often about to be created, for example by cert-manager.
    const bool lasts = absl::IsInvalidArgument(failure) || absl::IsFailedPrecondition(failure) ||
                       absl::IsPermissionDenied(failure);
    AddProblem(content ? kReasonSecretUnusable : kReasonStepFailed, std::string(Message(failure)), !lasts);
  }

  void ReconcileAt(int64_t time_ms) {
    if (time_ms > pass_.now_ms) report_.next_pass_ms = std::min(report_.next_pass_ms, time_ms);
  }

  // `renewed` is true if the operator renews the certificate.
  api::CertificateStatus& AddEntry(std::string name, const std::string& secret,
                                   const pki::Certificate& certificate, bool renewed) {
    const int32_t percent = cluster_.spec.certificates.renew_at_percent;
    api::CertificateStatus entry{std::move(name), secret, "Valid", certificate.not_after_ms,
                                 renewed ? pki::RenewalTimeMs(certificate, percent) : 0};
    const bool expired = pass_.now_ms >= certificate.not_after_ms;
    // The renewal is long overdue by this time, whether the operator or cert-manager is responsible for it.
    if (expired || pass_.now_ms >= pki::RenewalTimeMs(certificate, std::max(90, (percent + 100) / 2))) {
      entry.phase = expired ? "Expired" : "Expiring";
      const std::string advice = !renewed ? "renew it"
                                 : cluster_.spec.paused
                                     ? "set spec.paused to false, so that the operator renews it"
                                 : progress_.empty() ? "check the authorities in status.certificates"
                                                     : "the replacement of an authority is not finished";
      AddProblem(kReasonCertificateUnusable,
                 fmt::format("the certificate {} in the Secret {} {} at {}; {}.{}{}", entry.name, secret,
                             expired ? "expired" : "expires", k8s::FormatTime(certificate.not_after_ms),
                             advice, progress_.empty() ? "" : " ", fmt::join(progress_, " ")));
    }
    ReconcileAt(entry.renewal_ms);
    return report_.entries.emplace_back(std::move(entry));
  }

  void AddAuthority(const Inventory& inventory, size_t which) {
    if (const auto& provided = inventory.provided[which]; provided && !provided->ok())
      AddFailure(provided->status());
    if (!inventory.authorities) return;
    const Authority& authority = (*inventory.authorities)[which];
    const AuthorityStep& wait = pass_.waits[which];
    ReconcileAt(wait.due_ms);
    if (authority.replacing()) {
      progress_.push_back(
          fmt::format("The {} is being replaced. {}", kAuthorityTitles[which],
                      AsSentence(wait.reason.empty() ? "the operator cannot continue" : wait.reason)));
    }
    const std::optional<std::string>& named = SettingsOfAuthority(cluster_.spec, which).secret_name;
    api::CertificateStatus& entry =
        AddEntry(std::string(kAuthorityNames[which]),
                 named.value_or(resources::AuthoritiesSecretName(cluster_.meta.name.name)),
                 authority.current.certificate(), !named);
    if (authority.replacing()) entry.phase = authority.next ? "Trusting" : "Switching";
  }

  void AddNodeFiles(const NodeFiles& files) {
    if (files.ExpiryMs() <= pass_.now_ms || files.trust_stores[kClientsCa].empty()) {
      // A node that starts with an expired certificate cannot join the others.
      const std::string clause = fmt::format("the Secret {} has no valid certificates", node_secret_);
      report_.unusable_secrets[node_secret_] = clause + "; see the condition CertificatesReady";
      if (files.ExpiryMs() == 0) AddProblem(kReasonSecretUnusable, clause);
    }
    if (files.node) AddEntry("nodes", node_secret_, files.node->certificate(), true);
    if (!files.listener) return;
    if (!PresentsIssuedCertificate(cluster_.spec))
      return ReconcileAt(
          pki::RenewalTimeMs(files.listener->certificate(), cluster_.spec.certificates.renew_at_percent));
    AddEntry("listeners", node_secret_, files.listener->certificate(), true);
    if (!pass_.hosts.invalid.empty()) {
      AddProblem(
          kReasonCertificateUnusable,
          fmt::format(
              "a certificate cannot name the host {}, because it is neither a valid DNS name nor an IP "
              "address; correct spec.listeners",
              *pass_.hosts.invalid.begin()));
    }
    if (const std::string host = MissingHost(files.listener->certificate(), pass_.hosts.issued);
        !host.empty()) {
      AddProblem(
          kReasonCertificateUnusable,
          fmt::format("the certificate of the listeners does not name the host {}, and the operator cannot "
                      "issue another one now.{}{}",
                      host, progress_.empty() ? "" : " ", fmt::join(progress_, " ")));
    }
  }

  void AddNamedCertificate(const api::Listener& listener, const StatusOr<NamedCertificate>& named) {
    const std::string& secret = *listener.tls->secret_name;
    std::string name = "listener-" + listener.name;
    if (!named.ok()) {
      AddFailure(named.status());
      report_.unusable_secrets[secret] = Message(named.status());
      report_.entries.push_back({std::move(name), secret, "Unusable"});
      return;
    }
    AddEntry(std::move(name), secret, named->certificate, false);
    const auto hosts = pass_.hosts.named.find(listener.name);
    if (hosts == pass_.hosts.named.end()) return;
    if (const std::string host = MissingHost(named->certificate, hosts->second); !host.empty()) {
      AddProblem(
          kReasonCertificateUnusable,
          fmt::format(
              "the certificate in the Secret {} does not name the host {}, which a broker advertises on "
              "the listener {}; add the host to the certificate",
              secret, host, listener.name));
    }
  }

  void AddNodeStates() {
    if (!pass_.nodes.stuck.empty()) {
      AddProblem(
          kReasonCertificateUnusable,
          fmt::format(
              "the Pod {0} does not load the current content of the Secret {1}; see `kubectl logs {0}` "
              "and the events of the Pod",
              pass_.nodes.stuck.front(), node_secret_));
    }
    if (PresentsIssuedCertificate(cluster_.spec)) report_.loading_pods = pass_.nodes.starting;
    if (pass_.nodes.expects_progress || pass_.awaits_users) ReconcileAt(pass_.now_ms + kCertificatePollMs);
  }

  static std::string MissingHost(const pki::Certificate& certificate, const std::set<std::string>& hosts) {
    const auto missing = std::ranges::find_if(
        hosts, [&](const std::string& host) { return !pki::NamesHost(certificate, host); });
    return missing == hosts.end() ? "" : *missing;
  }

  const ClusterResource& cluster_;
  const CertificatePass& pass_;
  const std::string node_secret_;
  CertificateReport report_;
  std::vector<std::string> progress_;  // Sentences about each authority that is being replaced.
};

}  // namespace

CertificateReport ReportCertificates(const ClusterResource& cluster, const Inventory* inventory,
                                     const CertificatePass& pass) {
  return CertificateReporter(cluster, pass).Report(inventory);
}

}  // namespace dohle::reconcile
