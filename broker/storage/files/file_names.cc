#include "broker/storage/files/file_names.h"

#include <fmt/core.h>

#include "broker/storage/files/checkpoint_file.h"

namespace dohle::storage {

std::string SegmentFileName(Offset base_offset, std::string_view suffix) {
  return fmt::format("{:020d}{}", base_offset.value(), suffix);
}

std::optional<SegmentFileParts> ParseSegmentFileName(std::string_view name) {
  constexpr size_t kDigits = 20;
  if (name.size() <= kDigits || name[kDigits] != '.') return std::nullopt;
  const int64_t number = ParseNumber<int64_t>(name.substr(0, kDigits)).value_or(-1);
  if (number < 0) return std::nullopt;
  return SegmentFileParts{Offset(number), name.substr(kDigits)};
}

}  // namespace dohle::storage
