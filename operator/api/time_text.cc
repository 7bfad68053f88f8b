#include "operator/api/time_text.h"

namespace dohle::api {

std::string ShortDuration(int64_t seconds) {
  const auto pair = [](int64_t large, char large_unit, int64_t small, char small_unit) {
    return std::to_string(large) + large_unit + (small == 0 ? "" : std::to_string(small) + small_unit);
  };
  const int64_t minutes = seconds / 60, hours = minutes / 60, days = hours / 24;
  if (minutes < 2) return std::to_string(seconds < 0 ? 0 : seconds) + 's';
  if (hours < 3) return pair(minutes, 'm', minutes < 10 ? seconds % 60 : 0, 's');
  if (days < 2) return pair(hours, 'h', hours < 8 ? minutes % 60 : 0, 'm');
  return pair(days, 'd', days < 8 ? hours % 24 : 0, 'h');
}

}  // namespace dohle::api
