// The metrics of the certificates of one TLS listener. The handles may be used on any thread.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "broker/server/metrics/catalogue.h"

namespace dohle::server {

struct TlsMetrics {
  // `registry` must outlive this object. `rejecting` returns 1 while a replacement is being rejected, and
  // otherwise 0. A scrape calls it on any thread.
  TlsMetrics(metrics::Registry& registry, const std::string& listener, std::function<double()> rejecting)
      : accepted(AddCounter(registry, "dohle_tls_reloads_total",
                            {{"listener", listener}, {"result", "accepted"}})),
        rejected(AddCounter(registry, "dohle_tls_reloads_total",
                            {{"listener", listener}, {"result", "rejected"}})),
        reload_failing(
            AddGauge(registry, "dohle_tls_reload_failing", {{"listener", listener}}, std::move(rejecting))) {}

  // Returns the gauge for the expiry of `store`, which is "keystore" or "truststore". `seconds` returns the
  // time since the Unix epoch.
  static metrics::Gauge AddExpiry(metrics::Registry& registry, const std::string& listener,
                                  const std::string& store, std::function<double()> seconds) {
    return AddGauge(registry, "dohle_tls_certificate_expiry_timestamp_seconds",
                    {{"listener", listener}, {"store", store}}, std::move(seconds));
  }

  metrics::Counter accepted;
  metrics::Counter rejected;
  metrics::Gauge reload_failing;
};

}  // namespace dohle::server
