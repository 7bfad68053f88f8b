#include "broker/format/format_level.h"

#include <optional>

#include "lib/base/parse_number.h"

namespace dohle {

Status CheckFormatLevel(env::FileSystem& file_system, const std::vector<std::string>& directories) {
  for (const std::string& directory : directories) {
    const std::string path = env::JoinPath(directory, kFormatLevelFile);
    const StatusOr<std::string> text = file_system.ReadFileToString(path);
    // A failed disk reveals no file. It goes offline later, and the other directories are still served.
    if (!text.ok() && !file_system.Exists(path)) continue;
    const std::string content = text.value_or("");
    const std::optional<int16_t> level = ParseNumber<int16_t>(content.substr(0, content.find('\n')));
    if (level && *level <= kMaxFormatLevel) continue;
    return FailedPreconditionError(
        "A newer version of Dohle has written {}. It has {}, and this version supports only level {}. No "
        "file was changed. Start the newer version again, because an upgrade cannot be rolled back after "
        "dohle.format.version has been raised.",
        directory, level ? fmt::format("the format level {}", *level) : "an unknown format level",
        kMaxFormatLevel);
  }
  return OkStatus();
}

}  // namespace dohle
