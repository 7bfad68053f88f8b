// Maintains the broker's current configuration. It consists of the static configuration, overridden by the
// dynamic cluster-wide and per-broker settings (KIP-226).
//
// The class is a metadata publisher. The accessors may be called on any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>

#include "broker/metadata/publisher.h"
#include "broker/server/config/broker_config.h"
#include "broker/server/config/config_view.h"
#include "broker/server/dynamic_config/stored_config_monitor.h"
#include "lib/env/env.h"

namespace dohle::server {

class LiveConfig : public metadata::MetadataPublisher {
 public:
  // `env` must outlive this object. If it is null, placeholders in dynamic settings are not resolved.
  explicit LiveConfig(LoadedConfig startup_config, env::Env* env = nullptr);

  // Returns the current configuration, which is never null. Read-only keys keep their values from startup,
  // and so do the keys whose stored value WithoutRefusedSettings() removes.
  //
  // If the dynamic settings conflict, only `config.topic_defaults` and the SASL keys in `values` are updated,
  // and the rest of the result keeps its previous values.
  std::shared_ptr<const LoadedConfig> Current() const { return current_.Current(); }
  // Returns the static configuration with which the broker started.
  const LoadedConfig& startup_config() const { return *startup_config_; }
  // Returns a view that combines the static configuration with the dynamic per-broker and cluster-wide
  // settings in `image`. It shows the source of each value, as DescribeConfigs reports it. It is never null.
  std::shared_ptr<const ConfigView> ViewOf(const metadata::MetadataImage& image) const;
  // Replaces the placeholders in those of `values` that differ from the static configuration, and reads the
  // files on an I/O thread. Returns a message for each key that cannot be resolved. Such a key keeps its
  // placeholder. `values` must outlive the task.
  env::Task<ConfigMap> ResolvePlaceholders(EffectiveValues* values) const;
  // Returns the number of metadata updates whose dynamic settings could not be fully applied.
  int64_t errors() const { return errors_; }
  // Returns the number of stored values that this node cannot use.
  int64_t invalid_settings() const { return monitor_.invalid_settings(); }

  std::string_view name() const override { return "live config"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

 private:
  // The last result of ViewOf(), and the stored settings from which it was made.
  struct LastView {
    ConfigMap own, shared;
    std::optional<ConfigView> view;
  };

  env::Env* const env_;
  const std::shared_ptr<const LoadedConfig> startup_config_;
  metadata::Published<LoadedConfig> current_;
  mutable metadata::Published<LastView> last_view_;
  std::atomic<int64_t> errors_{0};
  StoredConfigMonitor monitor_;
};

}  // namespace dohle::server
