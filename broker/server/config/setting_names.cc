#include "broker/server/config/setting_names.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "broker/server/config/authorizer_config.h"
#include "broker/server/config/config_def.h"
#include "broker/server/config/config_providers.h"

namespace dohle::server {

bool LooksLikeSetting(std::string_view key, std::string_view value) {
  if (FindBrokerKey(key) != nullptr || IsAuthorizerKey(key) || IsProviderKey(key) || ListenerOverrideOf(key))
    return true;
  const auto is_name_character = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == '_' || c == '-';
  };
  if (value.empty() || !std::ranges::all_of(key, is_name_character)) return false;
  // A token can have dots too, but about a third of its characters are capitals.
  constexpr ptrdiff_t kMaxCapitals = 3;
  if (std::ranges::count_if(key, [](unsigned char c) { return absl::ascii_isupper(c); }) > kMaxCapitals)
    return false;
  return key.find('.') != std::string_view::npos || !kafka::NearestKey(ConfigResource::kBroker, key).empty();
}

}  // namespace dohle::server
