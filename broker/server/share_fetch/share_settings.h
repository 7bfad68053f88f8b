// The settings with which a broker delivers records to one share group (KIP-932).
#pragma once

#include <cstdint>

#include "broker/server/config/group_protocols_config.h"
#include "broker/share/delivery/record_selection.h"

namespace dohle::server {

struct ShareSettings {
  // The values of share.auto.offset.reset.
  enum class Reset : uint8_t { kLatest, kEarliest, kByDuration };

  share::DeliverySettings delivery;
  bool read_committed = false;
  Reset reset = Reset::kLatest;
  int64_t reset_duration_ms = 0;  // It applies only to kByDuration, and is not negative.
};

// Applies `overrides`, which are the stored settings of a group, to the broker's defaults. The function is pure.
ShareSettings ShareSettingsOf(const GroupProtocolsConfig& broker, const ConfigMap& overrides);

}  // namespace dohle::server
