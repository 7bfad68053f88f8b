#include "operator/metering/certificate_metrics.h"

namespace dohle {

void CollectCertificates(const std::map<k8s::ObjectName, api::ClusterStatus>& statuses,
                         runtime::MetricSink& sink) {
  const auto sample = [&](int64_t api::CertificateStatus::* time_ms) {
    for (const auto& [name, status] : statuses) {
      for (const api::CertificateStatus& entry : status.certificates) {
        if (entry.*time_ms == 0) continue;
        sink.Sample({{"namespace", name.ns}, {"dohle_cluster", name.name}, {"certificate", entry.name}},
                    static_cast<double>(entry.*time_ms / 1000));
      }
    }
  };
  sink.Gauge("dohle_cluster_certificate_expiry_timestamp_seconds",
             "The time at which an authority or a certificate of the Cluster expires.");
  sample(&api::CertificateStatus::not_after_ms);
  sink.Gauge("dohle_cluster_certificate_renewal_timestamp_seconds",
             "The time at which the operator renews a certificate or starts to replace an authority.");
  sample(&api::CertificateStatus::renewal_ms);
}

}  // namespace dohle
