#include "broker/server/node/ping.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/parse_number.h"

namespace dohle::server {

std::string FormatPing(const Ping& ping) {
  std::string text = fmt::format("{}.{}.{}", ping.node.value(), ping.process, ping.broker_epoch.value());
  for (const LinkRating& link : ping.links) {
    if (link.quality == LinkQuality::kUnknown) continue;
    text += link.quality == LinkQuality::kClean ? ".c" : ".l";
    text += std::to_string(link.voter.value());
  }
  return text;
}

std::optional<Ping> ParsePing(std::string_view text) {
  const auto take_field = [&text] {
    const std::string_view field = text.substr(0, text.find('.'));
    text.remove_prefix(std::min(text.size(), field.size() + 1));
    return field;
  };
  const int32_t node = ParseNumber<int32_t>(take_field()).value_or(-1);
  const std::optional<int64_t> process = ParseNumber<int64_t>(take_field());
  const std::optional<int64_t> epoch = ParseNumber<int64_t>(take_field());
  if (node < 0 || !process || !epoch) return std::nullopt;
  Ping ping{NodeId(node), *process, BrokerEpoch(*epoch)};
  constexpr size_t kMaxLinks = 16;
  while (!text.empty() && ping.links.size() < kMaxLinks) {
    const std::string_view field = take_field();
    if (!field.starts_with('c') && !field.starts_with('l')) continue;
    if (const std::optional<int32_t> voter = ParseNumber<int32_t>(field.substr(1)))
      ping.links.push_back({NodeId(*voter), field[0] == 'c' ? LinkQuality::kClean : LinkQuality::kLossy});
  }
  return ping;
}

}  // namespace dohle::server
