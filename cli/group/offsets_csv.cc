#include "cli/group/offsets_csv.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "lib/base/text_list.h"

namespace dohle::cli {
namespace {

constexpr std::string_view kTopicIdComment = "# topic-id";

// Splits a line as RFC 4180 describes. Returns no fields if a quote is not closed or if there are more than four.
std::vector<std::string> CsvFields(std::string_view line) {
  std::vector<std::string> fields(1);
  bool quoted = false;
  for (size_t i = 0; i < line.size(); ++i) {
    if (quoted && line.substr(i, 2) == "\"\"") {
      fields.back() += line[i++];
    } else if (line[i] == '"') {
      quoted = !quoted;
    } else if (line[i] == ',' && !quoted) {
      if (fields.size() == 4) return {};
      fields.emplace_back();
    } else {
      fields.back() += line[i];
    }
  }
  if (quoted) fields.clear();
  return fields;
}

}  // namespace

std::string FormatOffsetsCsv(const GroupOffsets& offsets) {
  std::string text;
  for (const auto& [partition, offset] : offsets)
    text += fmt::format("{},{},{}\n", partition.topic, partition.partition.value(), offset);
  return text;
}

std::string FormatTopicIds(const TopicIdTexts& ids) {
  std::string text;
  for (const auto& [topic, id] : ids) text += fmt::format("{},{},{}\n", kTopicIdComment, topic, id);
  return text;
}

TopicIdTexts ParseTopicIds(std::string_view text) {
  TopicIdTexts ids;
  for (std::string_view line : NonEmptyParts(text, '\n')) {
    if (line.ends_with('\r')) line.remove_suffix(1);
    const std::vector<std::string> fields = CsvFields(line);
    if (fields.size() == 3 && fields[0] == kTopicIdComment) ids[fields[1]] = fields[2];
  }
  return ids;
}

StatusOr<GroupOffsets> ParseOffsetsCsv(std::string_view text, std::string_view group) {
  GroupOffsets offsets;
  for (int number = 1; !text.empty(); ++number) {
    std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (Trimmed(line).empty()) continue;
    std::vector<std::string> fields = CsvFields(line);
    if (fields.size() == 3 && fields[0] == kTopicIdComment) continue;
    const bool foreign = fields.size() == 4 && fields[0] != group;
    if (fields.size() == 4) fields.erase(fields.begin());
    int32_t index = 0;
    int64_t offset = 0;
    if (fields.size() != 3 || fields[0].empty() || !absl::SimpleAtoi(fields[1], &index) ||
        !absl::SimpleAtoi(fields[2], &offset) || index < 0 || offset < 0)
      return InvalidArgumentError(
          "Line {} of the file must have the form TOPIC,PARTITION,OFFSET, without negative numbers.", number);
    const TopicPartition partition{fields[0], PartitionIndex(index)};
    if (!foreign && !offsets.emplace(partition, offset).second)
      return InvalidArgumentError("Line {} of the file repeats the partition {}.", number,
                                  ToString(partition));
  }
  if (offsets.empty()) return InvalidArgumentError("The file has no offsets for the group {}.", group);
  return offsets;
}

}  // namespace dohle::cli
