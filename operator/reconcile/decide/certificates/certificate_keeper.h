// Creates, renews and replaces the authorities and the certificates of one Cluster. This is the driver: it reads
// and writes the Secrets (resources/secrets.h) and asks the nodes, while the other files here decide.
//
// The Secret of the authorities is always written first. The nodes' Secret and the CA bundle are derived from
// it. The replacement of an authority advances only in a pass that has found those two Secrets up to date,
// and has then checked which files the nodes have loaded.
//
// CertificateKeeper is not thread-safe. It must be used on one executor, and its tasks must not overlap.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "operator/reconcile/common/event_sink.h"
#include "operator/reconcile/decide/certificates/authority_update.h"
#include "operator/reconcile/decide/certificates/certificate_status.h"
#include "operator/reconcile/decide/certificates/credential_publisher.h"

namespace dohle::reconcile {

// A pass reads the Secrets again if their copies are older than this.
inline constexpr absl::Duration kSecretPollInterval = absl::Seconds(5);

class CertificateKeeper {
 public:
  // The referenced objects must outlive the keeper.
  struct Dependencies {
    k8s::Client& client;
    EventSink& events;
    const env::Clock& clock;
    const resources::Options& options;
    CredentialStore& credentials;
    CertificatesFetcher fetch = nullptr;  // If it is not set, all nodes count as up to date.
  };
  explicit CertificateKeeper(const Dependencies& dependencies);

  // Publishes the Cluster's credentials, and updates its Secrets unless it is paused or invalid. Call it at the
  // start of each pass, so that the operator can connect to the brokers, and Pods find their Secret. Errors are
  // part of the report, so that they do not keep the operator from repairing other things.
  env::Task<CertificateReport> Reconcile(std::shared_ptr<const ClusterResource> cluster, LiveObjects live);

  // Updates the `report` that Reconcile() has returned in this pass, because the plan is based on a later
  // state of the Cluster. If Kubernetes has assigned an address in between, new Pods must wait for the next
  // pass, which adds that address to the certificate.
  void Review(const ClusterResource& cluster, const Membership& membership, const LiveObjects& live,
              CertificateReport* report);

  // Returns the error of the last read if the Secrets have never been read, and otherwise OK.
  Status first_read_failure() const { return inventory_ ? OkStatus() : read_failure_; }

  // Reads the Secrets if a read is due, and publishes the credentials. It writes nothing. Reconcile() calls
  // it too.
  env::Task<void> Load(std::shared_ptr<const ClusterResource> cluster);

 private:
  // Updates the Secrets, observes the nodes, and then advances a replacement.
  env::Task<Status> Update(std::shared_ptr<const ClusterResource> cluster, std::vector<PodState> pods,
                           CertificatePass* pass);
  // Takes the steps that `obstacle` allows, and writes the three Secrets. It stops at the first error.
  env::Task<Status> UpdateSecrets(std::shared_ptr<const ClusterResource> cluster, std::string obstacle,
                                  CertificatePass* pass);
  // Returns AuthorityFacts::obstacle.
  std::string FindObstacle(const ClusterResource& cluster, CertificatePass* pass) const;
  void Publish(const ClusterResource& cluster);
  void Record(const ClusterResource& cluster, const ResourceEvent& event);

  const Dependencies dependencies_;
  ClusterSecrets secrets_;
  LoadMonitor monitor_;
  CredentialPublisher publisher_;
  std::set<std::string> hosts_;           // The hosts that the current pass has considered.
  std::set<std::string> reviewed_hosts_;  // The hosts that Review() found last.
  std::set<std::string> ready_pods_;      // The UIDs of the Pods that were ready when the pass began.
  std::optional<Inventory> inventory_;    // It is unset until the Secrets have been read.
  Status read_failure_;
  env::MonotonicTime next_read_;
  int64_t read_generation_ = -1;  // The generation of the Cluster for which `inventory_` was made.
};

}  // namespace dohle::reconcile
