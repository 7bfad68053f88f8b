#include "broker/format/format_level.h"

#include <optional>

#include "lib/base/parse_number.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/format_feature.h"

namespace dohle {
namespace {

// Returns nothing if the file exists but does not reveal the level.
std::optional<int16_t> ReadFormatLevel(env::FileSystem& file_system, const std::string& directory) {
  const std::string path = env::JoinPath(directory, kFormatLevelFile);
  const StatusOr<std::string> text = file_system.ReadFileToString(path);
  // A failed disk reveals no file. It goes offline later, and the other directories are still served.
  if (!text.ok() && !file_system.Exists(path)) return int16_t{0};
  const std::string content = text.value_or("");
  return ParseNumber<int16_t>(content.substr(0, content.find('\n')));
}

// A node that catches up can see a lower level than its directories have, so the level in a file only grows.
Status RaiseFormatLevel(env::FileSystem& file_system, const std::vector<std::string>& directories,
                        int16_t level) {
  Status status;
  for (const std::string& directory : directories) {
    if (ReadFormatLevel(file_system, directory).value_or(level) >= level) continue;
    status.Update(file_system.WriteFileAtomically(env::JoinPath(directory, kFormatLevelFile),
                                                  fmt::format("{}\n", level)));
  }
  return status;
}

}  // namespace

Status CheckFormatLevel(env::FileSystem& file_system, const std::vector<std::string>& directories,
                        int16_t max_level) {
  for (const std::string& directory : directories) {
    const std::optional<int16_t> level = ReadFormatLevel(file_system, directory);
    if (level && *level <= max_level) continue;
    return FailedPreconditionError(
        "A newer version of Dohle has written {}. It has {}, and this version supports only level {}. No "
        "file was changed. Start the newer version again, because an upgrade cannot be rolled back after "
        "dohle.format.version has been raised.",
        directory, level ? fmt::format("the format level {}", *level) : "an unknown format level", max_level);
  }
  return OkStatus();
}

env::Task<void> FormatLevelRecorder::Publish(const metadata::MetadataUpdate& update) {
  const int16_t level = update.after->features.Level(kafka::kFormatFeature);
  if (level <= recorded_level_) co_return;
  if (level > max_level_) {
    fail_(FailedPreconditionError(
        "The cluster has level {} of dohle.format.version, but this version of Dohle supports only level {}. "
        "Start a newer version.",
        level, max_level_));
    co_return;
  }
  auto raise = [this, level] { return RaiseFormatLevel(env_.file_system, directories_, level); };
  const Status raised = co_await env::RunBlocking<Status>(env_.blocking_pool, raise);
  if (raised.ok()) {
    recorded_level_ = level;
  } else {
    log::LimitedWarning("storage", "Cannot store the format level {}, and will try again: {}", level,
                        Message(raised));
  }
}

}  // namespace dohle
