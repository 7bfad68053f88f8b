// The broker's HTTP endpoint, which serves /metrics, /healthz, /readyz, /version, /certificates, /quorum, /replicas and
// /restore. It starts listening before log recovery and stops last, so that liveness probes succeed for the
// whole life of the process.
//
// The broker creates the endpoint at startup and notifies it of state changes with Ready() and NotReady().
// HTTP requests are served on any executor.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "broker/metadata/publisher.h"
#include "broker/metadata/quorum_api.h"
#include "broker/server/monitoring/metrics_view.h"
#include "broker/server/monitoring/replica_listing.h"
#include "lib/base/atomic_shared_ptr.h"
#include "lib/base/status.h"
#include "lib/env/env.h"
#include "lib/env/one_shot.h"
#include "lib/http/http_server.h"

namespace dohle::server {

class AdminEndpoint {
 public:
  // Starts listening on `endpoint`. /readyz and /metrics return 503 until Ready() is called, and /version
  // returns `version`. Returns kUnavailable if the address is already in use.
  //
  // `env` must outlive the returned object, which must not be destroyed before the environment has stopped.
  static StatusOr<std::unique_ptr<AdminEndpoint>> Listen(env::Env& env, const env::Endpoint& endpoint,
                                                         std::string version, http::HttpLimits limits = {});

  // Makes /certificates return the result of `page` instead of 503. Must be called at most once. `page` is called
  // on any executor until the environment has stopped.
  void ServeCertificates(std::function<std::string()> page);
  // Makes /quorum return the report of `quorum` instead of 503. `quorum` must stay alive until the environment has
  // stopped.
  void ServeQuorum(metadata::QuorumMember* quorum) { quorum_ = quorum; }
  // Makes /replicas return the page of `listing` instead of 503. `listing` must stay alive until the environment has
  // stopped.
  void ServeReplicas(const ReplicaListing* listing) { replicas_ = listing; }
  // Makes /restore return the backup::ClusterRestore in `metadata`, or 404 if there is none. `metadata` must stay
  // alive until the environment has stopped.
  void ServeRestore(const metadata::MetadataCache* metadata) { metadata_ = metadata; }
  // Makes /readyz name invalid SASL settings as the cause while `*waits` is true. The flag must stay alive until the
  // environment has stopped.
  void ServeSaslWait(const std::atomic<bool>* waits) { waits_for_sasl_ = waits; }
  // Marks the broker as ready, so that /readyz and /metrics return 200. Must be called at most once.
  // `scrape` returns the body of a view of /metrics. Its calls never overlap. While `check` returns an error,
  // /readyz returns 503 with its message. `check` may be empty. Both functions are called on any executor until
  // the environment has stopped.
  void Ready(std::function<env::Task<std::string>(MetricsView)> scrape,
             std::function<Status()> check = nullptr);
  // Marks the broker as shutting down, so that /readyz and /metrics return 503.
  void NotReady() { ready_ = false; }
  // Marks the broker as not ready and stops accepting connections, without waiting for the open ones. May be
  // called on any thread, and more than once.
  void Stop();

  // Returns the URL of the metrics, for example "http://localhost:9404/metrics".
  std::string metrics_url() const;

 private:
  AdminEndpoint() = default;
  env::Task<http::HttpResponse> Metrics(MetricsView view);
  env::Task<http::HttpResponse> Readiness();
  env::Task<http::HttpResponse> Certificates();
  env::Task<http::HttpResponse> Quorum();
  env::Task<http::HttpResponse> Replicas();
  env::Task<http::HttpResponse> Restore();

  env::BlockingPool* pool_ = nullptr;
  std::atomic<metadata::QuorumMember*> quorum_{nullptr};
  std::atomic<const ReplicaListing*> replicas_{nullptr};
  std::atomic<const metadata::MetadataCache*> metadata_{nullptr};
  std::atomic<const std::atomic<bool>*> waits_for_sasl_{nullptr};
  std::function<std::string()> certificates_page_;  // It may be read once `has_certificates_` is true.
  std::atomic<bool> has_certificates_{false};
  // These two functions may be read once `ready_` is true.
  std::function<env::Task<std::string>(MetricsView)> scrape_;
  std::function<Status()> check_;
  std::atomic<bool> ready_{false};
  // The latest scrape sets this signal when it ends. It is null before the first scrape.
  AtomicSharedPtr<env::OneShot<bool>> last_scrape_ended_;
  std::unique_ptr<http::HttpServer> http_;
};

}  // namespace dohle::server
