#include "broker/server/node/ping.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace dohle::server {
namespace {

// Parses the first field of `text`, and removes it together with the period after it.
template <typename Number>
bool TakePingField(std::string_view* text, Number* number) {
  const std::string_view field = text->substr(0, text->find('.'));
  text->remove_prefix(std::min(text->size(), field.size() + 1));
  const auto [end, error] = std::from_chars(field.data(), field.data() + field.size(), *number);
  return error == std::errc() && end == field.data() + field.size();
}

}  // namespace

std::string FormatPing(const Ping& ping) {
  return fmt::format("{}.{}.{}", ping.node.value(), ping.process, ping.broker_epoch.value());
}

std::optional<Ping> ParsePing(std::string_view text) {
  int32_t node = 0;
  int64_t process = 0;
  int64_t epoch = 0;
  if (!TakePingField(&text, &node) || !TakePingField(&text, &process) || !TakePingField(&text, &epoch))
    return std::nullopt;
  if (node < 0) return std::nullopt;
  return Ping{NodeId(node), process, BrokerEpoch(epoch)};
}

}  // namespace dohle::server
