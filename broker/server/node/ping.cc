#include "broker/server/node/ping.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/parse_number.h"

namespace dohle::server {
namespace {

constexpr std::string_view kQualityLetters = "?cld";  // The letters are in the order of LinkQuality.

}  // namespace

std::string FormatPing(const Ping& ping) {
  std::string text = fmt::format("{}.{}.{}", ping.node.value(), ping.process, ping.broker_epoch.value());
  for (const LinkRating& link : ping.links) {
    if (link.quality == LinkQuality::kUnknown) continue;
    text += fmt::format(".{}{}", kQualityLetters[static_cast<size_t>(link.quality)], link.voter.value());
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
    const size_t quality = field.empty() ? std::string_view::npos : kQualityLetters.find(field[0], 1);
    if (quality == std::string_view::npos) continue;
    if (const std::optional<int32_t> voter = ParseNumber<int32_t>(field.substr(1)))
      ping.links.push_back({NodeId(*voter), static_cast<LinkQuality>(quality)});
  }
  return ping;
}

}  // namespace dohle::server
