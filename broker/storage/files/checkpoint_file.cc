#include "broker/storage/files/checkpoint_file.h"

#include <fmt/format.h>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"

namespace dohle::storage {
namespace {

// Reads the version and the count, and passes each entry to `parse`, which returns false for a malformed one.
Status ParseCheckpoint(std::string_view text, absl::FunctionRef<bool(std::string_view)> parse) {
  int line_number = 0;
  const auto next_line = [&] {
    if (!text.empty()) ++line_number;
    return TakeLine(text);
  };
  const auto error = [&](std::string_view what) {
    return DataLossError("checkpoint: line {}: {}", line_number, what);
  };
  if (next_line() != "0") return error("the version is not 0");
  const int32_t count = ParseNumber<int32_t>(next_line()).value_or(-1);
  if (count < 0) return error("the number of entries is missing or invalid");
  for (int32_t i = 0; i < count; ++i) {
    if (text.empty()) return error("the file has fewer entries than its header states");
    const std::string_view line = next_line();
    if (!parse(line)) return error(fmt::format("malformed entry '{}'", line));
  }
  return text.empty() ? OkStatus() : error("the file has more entries than its header states");
}

}  // namespace

std::string_view TakeLine(std::string_view& text) {
  std::string_view line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(text.size(), line.size() + 1));
  if (line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

std::string EncodeOffsetCheckpoint(const OffsetCheckpoint& offsets) {
  std::string text = fmt::format("0\n{}\n", offsets.size());
  for (const auto& [partition, offset] : offsets) {
    absl::StrAppend(&text, partition.topic, " ", partition.partition.value(), " ", offset.value(), "\n");
  }
  return text;
}

StatusOr<OffsetCheckpoint> ParseOffsetCheckpoint(std::string_view text) {
  OffsetCheckpoint offsets;
  DOHLE_RETURN_IF_ERROR(ParseCheckpoint(text, [&](std::string_view line) {
    const size_t last = line.rfind(' ');
    if (last == std::string_view::npos || last == 0) return false;
    const size_t middle = line.rfind(' ', last - 1);
    if (middle == std::string_view::npos || middle == 0) return false;
    const auto partition = ParseNumber<int32_t>(line.substr(middle + 1, last - middle - 1));
    const auto offset = ParseNumber<int64_t>(line.substr(last + 1));
    if (!partition || !offset) return false;
    offsets[TopicPartition{std::string(line.substr(0, middle)), PartitionIndex(*partition)}] =
        Offset(*offset);
    return true;
  }));
  return offsets;
}

StatusOr<OffsetCheckpoint> ReadOffsetCheckpoint(env::FileSystem& file_system, const std::string& path) {
  return ReadOptionalFile<OffsetCheckpoint>(file_system, path, [](std::string_view text) {
    // Apache Kafka initially creates the replication and cleaner checkpoints as empty files.
    return ParseOffsetCheckpoint(text.empty() ? "0\n0\n" : text);
  });
}

std::optional<Offset> OffsetOf(const OffsetCheckpoint& checkpoint, const TopicPartition& partition) {
  const auto found = checkpoint.find(partition);
  return found == checkpoint.end() ? std::nullopt : std::optional(found->second);
}

std::string EncodeEpochCheckpoint(const std::vector<EpochStart>& epochs) {
  std::string text = fmt::format("0\n{}\n", epochs.size());
  for (const EpochStart& entry : epochs) {
    absl::StrAppend(&text, entry.epoch.value(), " ", entry.start_offset.value(), "\n");
  }
  return text;
}

StatusOr<std::vector<EpochStart>> ParseEpochCheckpoint(std::string_view text) {
  // The file is not synced immediately, so a power failure may shorten "3 383" to "3 38", which would parse.
  if (!text.ends_with('\n')) return DataLossError("the last line is incomplete");
  std::vector<EpochStart> epochs;
  DOHLE_RETURN_IF_ERROR(ParseCheckpoint(text, [&](std::string_view line) {
    const size_t space = line.find(' ');
    if (space == std::string_view::npos) return false;
    const auto epoch = ParseNumber<int32_t>(line.substr(0, space));
    const auto offset = ParseNumber<int64_t>(line.substr(space + 1));
    if (!epoch || !offset) return false;
    epochs.push_back({LeaderEpoch(*epoch), Offset(*offset)});
    return true;
  }));
  return epochs;
}

StatusOr<std::shared_ptr<env::File>> ReplaceFileUnsynced(env::FileSystem& file_system,
                                                         const std::string& path, std::string_view content) {
  const std::string temporary = path + ".tmp";
  // A temporary file from an earlier crash is not reused, because its old content could survive a power
  // failure and be mistaken for the new content.
  auto file = file_system.Open(temporary, env::OpenMode::kCreateExclusive);
  if (file.status().code() == StatusCode::kAlreadyExists) {
    DOHLE_RETURN_IF_ERROR(file_system.Remove(temporary));
    file = file_system.Open(temporary, env::OpenMode::kCreateExclusive);
  }
  if (!file.ok()) return file.status();
  DOHLE_RETURN_IF_ERROR((*file)->WriteAt(0, content));
  DOHLE_RETURN_IF_ERROR(file_system.Rename(temporary, path));
  return std::shared_ptr<env::File>(*std::move(file));
}

}  // namespace dohle::storage
