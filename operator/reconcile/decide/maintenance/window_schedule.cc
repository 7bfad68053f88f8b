#include "operator/reconcile/decide/maintenance/window_schedule.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "absl/time/civil_time.h"
#include "absl/time/time.h"
#include "lib/base/check.h"
#include "lib/env/time_zone.h"
#include "operator/api/maintenance_fields.h"
#include "operator/k8s/object.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

// The number of days for which windows are computed in advance. Daylight saving time can skip a weekly window
// once, so the next one may be two weeks away. Adjacent windows can then extend it by up to another week.
constexpr int kLookAheadDays = 22;

struct Period {
  int64_t start_ms = 0, end_ms = 0;  // The end is exclusive.
};

absl::TimeZone ZoneOf(const api::Maintenance& maintenance) {
  const std::optional<absl::TimeZone> zone = env::FindTimeZone(maintenance.time_zone);
  DOHLE_CHECK(zone.has_value());
  return *zone;
}

std::optional<int64_t> OpenUntilMs(const ClusterResource& cluster) {
  // The API server would reject a status whose closeTime has a year with five digits.
  constexpr int64_t kYear10000Ms = 253'402'300'800'000;
  const StatusOr<int64_t> until_ms =
      k8s::ParseTime(cluster.meta.Annotation(resources::kOpenWindowAnnotation));
  if (!until_ms.ok() || *until_ms >= kYear10000Ms) return std::nullopt;
  return *until_ms;
}

// Appends the occurrences of `window` that begin from the day before `today` until kLookAheadDays after it.
void AddOccurrences(const api::MaintenanceWindow& window, absl::CivilDay today, absl::TimeZone zone,
                    std::vector<Period>* periods) {
  const std::bitset<7> days = api::ParseDays(window.days);
  const int start = api::ParseTimeOfDay(window.start), end = api::ParseTimeOfDay(window.end);
  const auto unix_ms = [&](absl::CivilDay day, int minutes) {
    return absl::ToUnixMillis(absl::FromCivil(absl::CivilMinute(day) + minutes, zone));
  };
  for (absl::CivilDay day = today - 1; day <= today + kLookAheadDays; ++day) {
    if (!days.test(static_cast<size_t>(absl::GetWeekday(day)))) continue;
    periods->push_back({unix_ms(day, start), unix_ms(end > start ? day : day + 1, end)});
  }
}

api::WindowStatus WindowAt(const ClusterResource& cluster, api::WindowScope work, int64_t now_ms) {
  const absl::TimeZone zone = ZoneOf(*cluster.spec.maintenance);
  const absl::CivilDay today = absl::ToCivilDay(absl::FromUnixMillis(now_ms), zone);
  std::vector<Period> periods;
  for (const api::MaintenanceWindow& window : cluster.spec.maintenance->windows) {
    if (window.applies_to == work || window.applies_to == api::WindowScope::kAll)
      AddOccurrences(window, today, zone, &periods);
  }
  if (periods.empty()) return {};
  const std::optional<int64_t> open_until_ms = OpenUntilMs(cluster);
  if (open_until_ms) periods.push_back({now_ms, *open_until_ms});
  std::erase_if(periods,
                [&](const Period& period) { return period.end_ms <= std::max(now_ms, period.start_ms); });
  std::ranges::sort(periods, {}, &Period::start_ms);
  DOHLE_CHECK(!periods.empty());

  Period joined = periods.front();
  for (const Period& period : periods) {
    if (period.start_ms <= joined.end_ms) joined.end_ms = std::max(joined.end_ms, period.end_ms);
  }
  const bool open = joined.start_ms <= now_ms;
  // If the windows cover the whole week, the merged period ends only because the look-ahead does. Report no
  // closing time then.
  const bool endless = absl::ToCivilDay(absl::FromUnixMillis(joined.end_ms), zone) > today + kLookAheadDays &&
                       joined.end_ms != open_until_ms;
  return {.open = open, .opens_ms = open ? 0 : joined.start_ms, .closes_ms = endless ? 0 : joined.end_ms};
}

}  // namespace

std::optional<api::MaintenanceStatus> WindowsAt(const ClusterResource& cluster, int64_t now_ms) {
  DOHLE_CHECK(cluster.errors.empty());
  if (!cluster.spec.maintenance) return std::nullopt;
  return api::MaintenanceStatus{.restarts = WindowAt(cluster, api::WindowScope::kRestarts, now_ms),
                                .rebalancing = WindowAt(cluster, api::WindowScope::kRebalancing, now_ms)};
}

std::optional<int64_t> NextWindowChangeMs(const api::MaintenanceStatus& windows) {
  std::optional<int64_t> next_ms;
  for (const api::WindowStatus& window : {windows.restarts, windows.rebalancing}) {
    const int64_t change_ms = window.open ? window.closes_ms : window.opens_ms;
    if (change_ms != 0 && (!next_ms || change_ms < *next_ms)) next_ms = change_ms;
  }
  return next_ms;
}

std::string WindowBlocker(const ClusterResource& cluster, const api::WindowStatus& window) {
  if (window.open) return "";
  return "the next maintenance window opens on " + absl::FormatTime("%a %Y-%m-%d at %H:%M %Z",
                                                                    absl::FromUnixMillis(window.opens_ms),
                                                                    ZoneOf(*cluster.spec.maintenance));
}

std::string OpenWindowAnnotationError(const ClusterResource& cluster) {
  if (cluster.meta.Annotation(resources::kOpenWindowAnnotation).empty() || OpenUntilMs(cluster)) return "";
  return fmt::format("The annotation {} is ignored, because it is not a time such as 2027-01-02T03:00:00Z.",
                     resources::kOpenWindowAnnotation);
}

}  // namespace dohle::reconcile
