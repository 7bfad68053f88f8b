#include "broker/storage/files/segment_place.h"
#include <fmt/core.h>
#include "broker/storage/files/checkpoint_file.h"

namespace dohle::storage {

Status SegmentPlace::CreateEmptyFile(std::string_view suffix) const {
  const std::string path = Path(suffix);
  const auto created = file_system->Open(path, env::OpenMode::kCreateExclusive);
  if (created.status().code() != StatusCode::kAlreadyExists) return created.status();
  DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                         file_system->Open(path, env::OpenMode::kReadWrite));
  return file->Truncate(0);
}

Status SegmentPlace::RenameFiles(std::string_view new_state) const {
  const SegmentPlace to{file_system, directory, base_offset, new_state};
  for (const std::string_view suffix : kSegmentSuffixes) {
    Status renamed = file_system->Rename(Path(suffix), to.Path(suffix));
    if (!renamed.ok() && !absl::IsNotFound(renamed)) return renamed;
  }
  return OkStatus();
}

StatusOr<std::shared_ptr<env::File>> SegmentFile::OpenForWriting(const SegmentPlace& place,
                                                                 std::string_view suffix) {
  if (file_ == nullptr || read_only_) {
    DOHLE_CHECK(!unsynced_);  // Replacing such a descriptor could hide a write-back error.
    DOHLE_ASSIGN_OR_RETURN(file_, place.file_system->Open(place.Path(suffix), env::OpenMode::kReadWrite));
    read_only_ = false;
  }
  return file_;
}

StatusOr<std::shared_ptr<env::File>> SegmentFile::OpenForReading(const SegmentPlace& place,
                                                                 std::string_view suffix) {
  if (file_ != nullptr) return file_;
  auto writable = OpenForWriting(place, suffix);
  if (!absl::IsPermissionDenied(writable.status())) return writable;
  DOHLE_ASSIGN_OR_RETURN(file_, place.file_system->Open(place.Path(suffix), env::OpenMode::kReadOnly));
  read_only_ = true;
  return file_;
}

StatusOr<std::string> ReadIntoMemory(const env::FileSlice& slice) {
  std::string bytes(slice.length, '\0');
  if (bytes.empty()) return bytes;
  DOHLE_ASSIGN_OR_RETURN(const size_t read, slice.file->ReadAt(slice.position, bytes.data(), bytes.size()));
  bytes.resize(read);
  return bytes;
}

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
