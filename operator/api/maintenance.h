// spec.maintenance and status.maintenance of a Cluster, as plain data. maintenance_fields.h describes them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace dohle::api {

// The work that a window is meant for.
enum class WindowScope { kAll, kRestarts, kRebalancing };

// A period that repeats every week, in the local time of Maintenance::time_zone.
struct MaintenanceWindow {
  std::string days = "Mon-Sun";  // The days on which the window opens, such as "Mon-Wed,Sat".
  // Times of day such as "02:30". If `end` is not later than `start`, it belongs to the next day.
  std::string start, end;
  WindowScope applies_to = WindowScope::kAll;
  bool operator==(const MaintenanceWindow&) const = default;
};

// Limits disruptive work to certain times. Work to which no window applies may run at any time.
struct Maintenance {
  std::string time_zone = "UTC";  // A name from the IANA time zone database.
  std::vector<MaintenanceWindow> windows;
  bool operator==(const Maintenance&) const = default;
};

// Tells whether one kind of work may start now, and when that changes.
struct WindowStatus {
  bool open = true;
  int64_t opens_ms = 0;   // The Unix time at which the next window opens, or 0 while `open` is true.
  int64_t closes_ms = 0;  // The Unix time at which the current or next window closes, or 0 for never.
};

struct MaintenanceStatus {
  WindowStatus restarts, rebalancing;
};

}  // namespace dohle::api
