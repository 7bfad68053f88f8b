#include "broker/storage/segment_place.h"

namespace dohle::storage {

Status SegmentPlace::CreateEmptyFile(std::string_view suffix) const {
  const std::string path = Path(suffix);
  const auto made = file_system->Open(path, env::OpenMode::kCreateExclusive);
  if (made.status().code() != StatusCode::kAlreadyExists) return made.status();
  DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                         file_system->Open(path, env::OpenMode::kReadWrite));
  return file->Truncate(0);
}

StatusOr<std::shared_ptr<env::File>> SegmentFile::OpenForWriting(const SegmentPlace& place,
                                                                 std::string_view suffix) {
  if (file_ == nullptr || read_only_) {
    auto opened = place.file_system->Open(place.Path(suffix), env::OpenMode::kReadWrite);
    if (!opened.ok()) return opened.status();
    file_ = *std::move(opened);
    read_only_ = false;
  }
  return file_;
}

StatusOr<std::shared_ptr<env::File>> SegmentFile::OpenForReading(const SegmentPlace& place,
                                                                 std::string_view suffix) {
  if (file_ != nullptr) return file_;
  auto writable = OpenForWriting(place, suffix);
  if (!absl::IsPermissionDenied(writable.status())) return writable;
  auto opened = place.file_system->Open(place.Path(suffix), env::OpenMode::kReadOnly);
  if (!opened.ok()) return opened.status();
  file_ = *std::move(opened);
  read_only_ = true;
  return file_;
}

}  // namespace dohle::storage
