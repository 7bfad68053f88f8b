#include "broker/server/handlers/cordon_changes.h"

#include <algorithm>
#include <set>

#include "lib/base/text_list.h"
#include "lib/env/sleep.h"

namespace dohle::server {
namespace {

std::set<std::string_view> DirectoriesIn(std::string_view list) {
  std::set<std::string_view> directories;
  for (const std::string_view part : NonEmptyParts(Trimmed(list))) directories.insert(Trimmed(part));
  return directories;
}

}  // namespace

ConfigError CheckCordonAtController(const ConfigMap& stored, std::span<const ConfigChange> changes) {
  std::set<std::string_view> current;
  if (const auto found = stored.find(kCordonedLogDirsKey); found != stored.end())
    current = DirectoriesIn(found->second);
  for (const ConfigChange& change : changes) {
    if (change.name != kCordonedLogDirsKey || !change.value) continue;
    if (change.op != AlterOp::kSet && change.op != AlterOp::kAppend) continue;
    if (std::ranges::includes(current, DirectoriesIn(*change.value))) continue;
    return {kafka::ErrorCode::kInvalidConfig,
            "When updating cordoned.log.dirs via controllers,  the new value must be a subset of the current "
            "configuration value."};
  }
  return {};
}

env::Task<void> AwaitCordon(const std::vector<std::string>& directories, const LiveConfig& live_config,
                            const CordonReporter& report) {
  constexpr int kMaxChecks = 250;
  constexpr absl::Duration kCheckInterval = absl::Milliseconds(20);
  for (int check = 0; check < kMaxChecks; ++check) {
    if (live_config.Current()->config.cordoned_log_dirs == directories && report()) break;
    co_await env::Sleep(kCheckInterval);
  }
}

}  // namespace dohle::server
