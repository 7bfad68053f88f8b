// Gives access to the system's copy of the IANA time zone database.
#pragma once

#include <optional>
#include <string>

#include "absl/time/time.h"

namespace dohle::env {

// Returns the zone with an IANA name such as "Europe/Berlin", or nothing if there is none. "UTC" needs no
// database. The first call for a name reads a small file below /usr/share/zoneinfo or $TZDIR, and the result
// is kept until the process ends. The function may be called on any thread.
inline std::optional<absl::TimeZone> FindTimeZone(const std::string& name) {
  // Abseil would also accept the path of any file, and "localtime", which differs between machines.
  if (name.empty() || name.front() < 'A' || name.front() > 'Z') return std::nullopt;
  if (name.find_first_of(".:") != std::string::npos) return std::nullopt;
  absl::TimeZone zone;
  if (!absl::LoadTimeZone(name, &zone)) return std::nullopt;
  return zone;
}

}  // namespace dohle::env
