#include "cli/configs/setting_review.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "lib/base/java_text.h"
#include "lib/base/text_list.h"
#include "lib/kafka/settings/config_def.h"

namespace dohle::cli {
namespace {

// Records are kept up to these limits. A negative value means that there is no limit.
constexpr std::string_view kRetentionLimits[] = {
    "retention.ms",          "log.retention.ms",
    "retention.bytes",       "log.retention.bytes",
    "delete.retention.ms",   "log.cleaner.delete.retention.ms",
    "min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms"};

// An absent value is unknown.
bool MayDeleteRecords(std::string_view name, const std::optional<std::string>& before,
                      const std::optional<std::string>& after) {
  // Only the brokers can resolve a reference to a config provider.
  const bool unknown = !after || after->find("${") != std::string::npos;
  const std::string old_text = before.value_or(""), new_text(JavaTrim(after.value_or("")));
  if (name == "cleanup.policy" || name == "log.cleanup.policy")
    return unknown || !ListWithout(new_text, old_text).empty();
  if (name == "unclean.leader.election.enable" || name == "remote.log.delete.on.disable")
    return old_text != "true" && (unknown || absl::AsciiStrToLower(new_text) == "true");
  if (name == "remote.storage.enable") return old_text == "true" && absl::AsciiStrToLower(new_text) != "true";
  if (std::ranges::count(kRetentionLimits, name) == 0) return false;
  // A malformed number needs no question, because the brokers reject it.
  const int64_t old_limit = ParseJavaLong(old_text).value_or(-1),
                new_limit = ParseJavaLong(new_text).value_or(-1);
  return unknown || (new_limit >= 0 && (old_limit < 0 || new_limit < old_limit));
}

}  // namespace

Status ReviewSettingChanges(Session& session, const ConfigResource& resource,
                            const std::vector<SettingChange>& changes) {
  if (changes.empty()) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(const std::vector<Setting> settings, ListSettings(session, resource, /*all=*/true));
  Table effect{{"setting", "value", "new_value"}};
  for (const auto& [name, value] : changes) {
    const auto found = std::ranges::find(settings, name, &Setting::name);
    const Setting current = found == settings.end() ? Setting() : *found;
    if (!value && current.source != OwnSource(resource)) {
      session.Note(
          fmt::format("{} is not set for this {}, so removing it has no effect.", name, OwnSource(resource)));
    } else if (value && resource.kind == ConfigResource::Kind::kBroker && !kafka::ListenerOverrideOf(name) &&
               kafka::FindBrokerKey(name) == nullptr) {
      session.Note(fmt::format(
          "{} is not a known setting of a broker, so it may have no effect. Check its name.", name));
    } else if (MayDeleteRecords(name, current.value, value)) {
      effect.rows.push_back({name, current.value.value_or("(inherited)"), value.value_or("(inherited)")});
      if (name != "remote.storage.enable") continue;
      session.Note(fmt::format(
          "Turning tiering off deletes the records that are only in the object store. With Dohle, "
          "`{} topic recall {}` keeps them.",
          session.options().program, resource.name));
    }
  }
  if (effect.rows.empty()) return OkStatus();
  const std::string topics =
      resource.kind == ConfigResource::Kind::kTopic ? resource.name : "every topic that inherits them";
  return session.Confirm(
      effect, fmt::format("The new values may permanently delete records of {}. Apply them?", topics));
}

}  // namespace dohle::cli
