#include "broker/server/node/ping.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/parse_number.h"

namespace dohle::server {

std::string FormatPing(const Ping& ping) {
  return fmt::format("{}.{}.{}", ping.node.value(), ping.process, ping.broker_epoch.value());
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
  return Ping{NodeId(node), *process, BrokerEpoch(*epoch)};
}

}  // namespace dohle::server
