#include "broker/server/share_fetch/share_settings.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/match.h"
#include "lib/base/java_text.h"

namespace dohle::server {

ShareSettings ShareSettingsOf(const GroupProtocolsConfig& broker, const ConfigMap& overrides) {
  constexpr std::string_view kByDuration = "by_duration:";
  constexpr double kMaxDurationMs = 1e15;
  const auto text = [&overrides](std::string_view key) {
    const auto found = overrides.find(key);
    return found == overrides.end() ? std::string_view() : JavaTrim(found->second);
  };
  ShareSettings settings;
  settings.delivery.lock_duration_ms =
      ValueOfGroup(broker.share_record_lock_duration_ms, overrides, "share.record.lock.duration.ms");
  settings.delivery.delivery_count_limit =
      ValueOfGroup(broker.share_delivery_count_limit, overrides, "share.delivery.count.limit");
  settings.delivery.max_record_locks =
      ValueOfGroup(broker.share_partition_max_record_locks, overrides, "share.partition.max.record.locks");
  const std::string_view renew = text("share.renew.acknowledge.enable");
  settings.delivery.may_renew = !absl::EqualsIgnoreCase({renew.data(), renew.size()}, "false");
  settings.read_committed = text("share.isolation.level") == "read_committed";
  const std::string_view reset = text("share.auto.offset.reset");
  if (reset.empty() || reset == "latest") return settings;
  // A value that cannot be understood must not make the group skip records.
  settings.reset = ShareSettings::Reset::kEarliest;
  if (!reset.starts_with(kByDuration)) return settings;
  if (const double seconds = ParseJavaDurationSeconds(reset.substr(kByDuration.size())).value_or(-1);
      seconds >= 0) {
    settings.reset = ShareSettings::Reset::kByDuration;
    settings.reset_duration_ms = static_cast<int64_t>(std::min(seconds * 1000, kMaxDurationMs));
  }
  return settings;
}

}  // namespace dohle::server
