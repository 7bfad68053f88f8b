#include "operator/reconcile/decide/certificates/certificate_keeper.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/log.h"
#include "operator/reconcile/common/api_delay.h"
#include "operator/reconcile/observe/state/internal_tls.h"
#include "operator/resources/secrets.h"

namespace dohle::reconcile {
namespace {

constexpr int64_t kFailedPollRetryMs = 1000;

bool IsReplacingAuthority(const Inventory& inventory) {
  return inventory.authorities && std::ranges::any_of(*inventory.authorities, &Authority::replacing);
}

// Returns true if an authority from a Secret in the spec must be checked again although the Secret is
// unchanged. Its certificate may have become valid or may have expired.
bool DependsOnTime(const Inventory& inventory, int64_t now_ms) {
  return std::ranges::any_of(inventory.provided, [&](const auto& provided) {
    return provided && (!provided->ok() || !(*provided)->certificate().ValidAt(now_ms));
  });
}

}  // namespace

CertificateKeeper::CertificateKeeper(const Dependencies& dependencies)
    : dependencies_(dependencies),
      secrets_(dependencies.client),
      monitor_(dependencies.client, dependencies.clock, dependencies.fetch),
      publisher_(dependencies.credentials) {}

env::Task<void> CertificateKeeper::Load(std::shared_ptr<const ClusterResource> cluster) {
  const bool new_spec = !inventory_ || read_generation_ != cluster->meta.generation;
  if (new_spec || dependencies_.clock.Now() >= next_read_) {
    std::set<std::string> names = CertificateSecretNames(*cluster);
    const StatusOr<bool> changed = co_await secrets_.Read(cluster->meta.name.ns, std::move(names));
    read_failure_ = changed.status();
    const int64_t now_ms = dependencies_.clock.WallTimeMs();
    if (changed.ok() && (new_spec || *changed || DependsOnTime(*inventory_, now_ms))) {
      inventory_ = TakeInventory(*cluster, secrets_.stored(), inventory_.value_or(Inventory()), now_ms);
      read_generation_ = cluster->meta.generation;
    }
    if (changed.ok()) next_read_ = dependencies_.clock.Now() + kSecretPollInterval;
  }
  if (inventory_) Publish(*cluster);
}

env::Task<CertificateReport> CertificateKeeper::Reconcile(std::shared_ptr<const ClusterResource> cluster,
                                                          LiveObjects live) {
  if (!UsesCertificates(*cluster, live)) {
    inventory_.reset();
    read_failure_ = OkStatus();
    dependencies_.credentials.Set(cluster->meta.name, nullptr);
    co_return CertificateReport();
  }
  co_await Load(cluster);
  CertificatePass pass;
  pass.now_ms = dependencies_.clock.WallTimeMs();
  pass.hosts =
      FindListenerHosts(*cluster, ComputeMembership(*cluster, live, nullptr), live, dependencies_.options);
  pass.hosts.issued.merge(reviewed_hosts_);
  reviewed_hosts_.clear();
  hosts_ = pass.hosts.issued;
  std::vector<PodState> pods = LivePods(*cluster, live);
  ready_pods_.clear();
  for (const PodState& pod : pods) {
    if (pod.ready) ready_pods_.insert(pod.uid);
  }
  pass.failure = read_failure_;  // No Secret is written until a read succeeds.
  // The invalid fields of a spec have their default values, which could start the replacement of an authority.
  if (read_failure_.ok() && inventory_->frozen.ok() && cluster->errors.empty() && !cluster->spec.paused)
    pass.failure = co_await Update(cluster, std::move(pods), &pass);
  // Do not report a slow API server as a problem of the certificates, because they remain valid. The report
  // still shows certificates that are about to expire.
  const bool failed = !pass.failure.ok();
  const bool tolerated = IsApiDelay(pass.failure) && inventory_ && inventory_->nodes.node;
  const Status delay = tolerated ? std::exchange(pass.failure, OkStatus()) : OkStatus();
  CertificateReport report = ReportCertificates(*cluster, inventory_ ? &*inventory_ : nullptr, pass);
  // New Pods must wait if the certificates may not match the spec yet.
  if (tolerated && (read_failure_.ok() || read_generation_ != cluster->meta.generation))
    report.unusable_secrets.emplace(resources::NodeSecretName(cluster->meta.name.name), Message(delay));
  // Read the Secrets again in the next pass. A write that reported an error may still have taken effect, and
  // Pods may be waiting for a Secret.
  if (read_failure_.ok() && (failed || !report.unusable_secrets.empty()))
    next_read_ = dependencies_.clock.Now();
  if (tolerated) report.next_pass_ms = std::min(report.next_pass_ms, pass.now_ms + kFailedPollRetryMs);
  co_return report;
}

void CertificateKeeper::Review(const ClusterResource& cluster, const Membership& membership,
                               const LiveObjects& live, CertificateReport* report) {
  if (!report->used || !PresentsIssuedCertificate(cluster.spec)) return;
  reviewed_hosts_ = FindListenerHosts(cluster, membership, live, dependencies_.options).issued;
  if (!std::ranges::includes(hosts_, reviewed_hosts_)) {
    report->unusable_secrets.emplace(resources::NodeSecretName(cluster.meta.name.name),
                                     "a new address must first be added to the certificate of the listeners");
  }
  for (const auto& [id, node] : membership.nodes.by_id) {
    if (node.pod.ready && !ready_pods_.contains(node.pod.uid)) report->loading_pods.push_back(node.pod.name);
  }
}

env::Task<Status> CertificateKeeper::Update(std::shared_ptr<const ClusterResource> cluster,
                                            std::vector<PodState> pods, CertificatePass* pass) {
  // First bring the Secrets up to date with the step of the replacement that is already stored. Only then do
  // the files that the nodes have loaded show whether the next step is safe.
  std::string obstacle = kNotObservedYet;
  Status updated = co_await UpdateSecrets(cluster, obstacle, pass);
  DOHLE_CO_RETURN_IF_ERROR(updated);
  const bool replacing = IsReplacingAuthority(*inventory_);
  const FileFingerprints files = FingerprintsOf(inventory_->nodes);
  pass->nodes = co_await monitor_.Observe(cluster->meta.name.ns, std::move(pods), files, replacing);
  if (!replacing) co_return OkStatus();
  obstacle = FindObstacle(*cluster, pass);
  updated = co_await UpdateSecrets(cluster, obstacle, pass);
  if (FingerprintsOf(inventory_->nodes) != files) pass->nodes.expects_progress = true;
  co_return updated;
}

env::Task<Status> CertificateKeeper::UpdateSecrets(std::shared_ptr<const ClusterResource> cluster,
                                                   std::string obstacle, CertificatePass* pass) {
  DOHLE_CHECK(inventory_.has_value() && read_failure_.ok());
  DOHLE_CHECK(cluster->errors.empty() && !cluster->spec.paused);
  const std::string& name = cluster->meta.name.name;
  Inventory& inventory = *inventory_;
  DOHLE_CO_ASSIGN_OR_RETURN(AuthorityUpdate update,
                            UpdateAuthorities(*cluster, inventory, obstacle, pass->now_ms));
  // Store the authorities before they sign anything, so that a crash cannot leave a certificate whose
  // authority is lost.
  Status written = co_await secrets_.Write(cluster, resources::AuthoritiesSecretName(name),
                                           EncodeAuthorities(update.authorities));
  DOHLE_CO_RETURN_IF_ERROR(written);
  const bool first = inventory.source == Inventory::Source::kNone;
  inventory.source = Inventory::Source::kSecret;
  inventory.authorities = std::move(update.authorities);
  pass->waits = std::move(update.waits);
  for (const ResourceEvent& event : update.events) Record(*cluster, event);
  Publish(*cluster);

  DOHLE_CO_ASSIGN_OR_RETURN(
      NodeFilesUpdate nodes,
      UpdateNodeFiles(*cluster, inventory.nodes, *inventory.authorities, pass->hosts.issued, pass->now_ms));
  written = co_await secrets_.Write(cluster, resources::NodeSecretName(name), EncodeNodeFiles(nodes.files));
  DOHLE_CO_RETURN_IF_ERROR(written);
  inventory.nodes = std::move(nodes.files);
  if (!first && !nodes.reason.empty()) {
    Record(*cluster, {false, "CertificatesRenewed",
                      fmt::format("Issued new certificates for the nodes, because {}.", nodes.reason)});
  }
  SecretFiles bundle = BuildCaBundle(*cluster, inventory, secrets_.stored());
  co_return co_await secrets_.Write(cluster, resources::CaBundleSecretName(name), std::move(bundle));
}

std::string CertificateKeeper::FindObstacle(const ClusterResource& cluster, CertificatePass* pass) const {
  if (!pass->nodes.obstacle.empty()) return pass->nodes.obstacle;
  const CredentialStore& store = dependencies_.credentials;
  DOHLE_CHECK(store.Get(cluster.meta.name) != nullptr);
  const std::optional<int64_t> users =
      store.CountOutdatedUsers(cluster.meta.name, store.Get(cluster.meta.name)->revision);
  if (users == 0) return "";
  // The Secrets of Users depend on records in Kafka, so they cannot be updated during hibernation.
  pass->awaits_users = !ready_pods_.empty();
  return pass->awaits_users ? "the Secrets of the Users are being updated"
                            : "the Secrets of the Users cannot be updated until a broker runs";
}

void CertificateKeeper::Publish(const ClusterResource& cluster) {
  publisher_.Publish(cluster, *inventory_, secrets_.stored(), dependencies_.clock.WallTimeMs());
}

void CertificateKeeper::Record(const ClusterResource& cluster, const ResourceEvent& event) {
  log::Info("operator", "Cluster {}: {}: {}", ToString(cluster.meta.name), event.reason, event.note);
  dependencies_.events.Record(k8s::kClusters, cluster.meta, "UpdateCertificates", event);
}

}  // namespace dohle::reconcile
