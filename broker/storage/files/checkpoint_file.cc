#include "broker/storage/files/checkpoint_file.h"

#include <fmt/format.h>

#include "absl/strings/str_cat.h"

namespace dohle::storage {
namespace {

class Lines {
 public:
  explicit Lines(std::string_view text) : rest_(text) {}
  std::optional<std::string_view> Next() {
    if (rest_.empty()) return std::nullopt;
    ++number_;
    const size_t end = rest_.find('\n');
    std::string_view line = rest_.substr(0, end);
    rest_.remove_prefix(end == std::string_view::npos ? rest_.size() : end + 1);
    if (!line.empty() && line.back() == '\r') line.remove_suffix(1);
    return line;
  }
  Status Error(std::string_view what) const {
    return MakeStatus(StatusCode::kDataLoss, "checkpoint: line {}: {}", number_, what);
  }
  bool empty() const { return rest_.empty(); }

 private:
  std::string_view rest_;
  int number_ = 0;
};

// Reads the version and the count, and passes each entry to `parse`, which returns false for a malformed one.
template <typename Parse>
Status ParseCheckpoint(std::string_view text, Parse parse) {
  Lines lines(text);
  const auto version = lines.Next();
  if (version != "0") return lines.Error("the version is not 0");
  const auto count_line = lines.Next();
  const auto count = count_line ? ParseNumber<int32_t>(*count_line) : std::nullopt;
  if (!count || *count < 0) return lines.Error("the number of entries is missing or invalid");
  for (int32_t i = 0; i < *count; ++i) {
    const auto line = lines.Next();
    if (!line) return lines.Error("the file has fewer entries than its header states");
    if (!parse(*line)) return lines.Error(fmt::format("malformed entry '{}'", *line));
  }
  return lines.empty() ? OkStatus() : lines.Error("the file has more entries than its header states");
}

}  // namespace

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
  if (!text.ends_with('\n')) return MakeStatus(StatusCode::kDataLoss, "the last line is incomplete");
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
