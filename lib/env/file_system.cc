#include "lib/env/file_system.h"

#include "absl/strings/cord.h"

namespace dohle::env {
namespace {

constexpr const char* kDeviceFailure = "dohle/device-failure";
// The distance between two probes. The kernel evicts parts of a file independently, so one probe is not enough.
constexpr uint64_t kProbeDistanceBytes = 64 * 1024;

StatusOr<std::string> ReadFileOfUnknownSize(const File& file, const std::string& path, uint64_t max_bytes) {
  std::string content;
  char buffer[8192];
  for (;;) {
    DOHLE_ASSIGN_OR_RETURN(const size_t n, file.ReadAt(content.size(), buffer, sizeof(buffer)));
    content.append(buffer, n);
    if (content.size() > max_bytes)
      return MakeStatus(StatusCode::kOutOfRange, "{} exceeds the limit of {} bytes", path, max_bytes);
    if (n < sizeof(buffer)) return content;
  }
}

}  // namespace

bool File::SeemsCached(uint64_t position, uint64_t length) const {
  if (length == 0) return true;
  char byte = 0;
  for (uint64_t at = 0; at < length - 1; at += kProbeDistanceBytes) {
    if (!ReadAtIfCached(position + at, &byte, 1).ok()) return false;
  }
  return ReadAtIfCached(position + length - 1, &byte, 1).ok();
}

Status MarkDeviceFailure(Status status) {
  status.SetPayload(kDeviceFailure, absl::Cord());
  return status;
}

bool IsDeviceFailure(const Status& status) { return status.GetPayload(kDeviceFailure).has_value(); }

StatusOr<std::unique_ptr<FileSystemSyncer>> FileSystem::OpenSyncer(const std::string& path) {
  return MakeStatus(StatusCode::kUnimplemented, "the file system of {} cannot be synced with a single call",
                    path);
}

StatusOr<std::string> FileSystem::ReadFileToString(const std::string& path, uint64_t max_bytes) {
  DOHLE_ASSIGN_OR_RETURN(std::unique_ptr<File> file, Open(path, OpenMode::kReadOnly));
  DOHLE_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  if (size == 0) return ReadFileOfUnknownSize(*file, path, max_bytes);
  if (size > max_bytes) {
    return MakeStatus(StatusCode::kOutOfRange, "{} has {} bytes, which exceeds the limit of {} bytes", path,
                      size, max_bytes);
  }
  std::string content(size, '\0');
  DOHLE_ASSIGN_OR_RETURN(const size_t n, file->ReadAt(0, content.data(), content.size()));
  content.resize(n);
  return content;
}

Status FileSystem::WriteFileAtomically(const std::string& path, std::string_view content) {
  const std::string temporary = path + ".tmp";
  {
    DOHLE_ASSIGN_OR_RETURN(std::unique_ptr<File> file, Open(temporary, OpenMode::kCreate));
    DOHLE_RETURN_IF_ERROR(file->Truncate(0));
    DOHLE_RETURN_IF_ERROR(file->WriteAt(0, content));
    DOHLE_RETURN_IF_ERROR(file->Sync());
  }
  DOHLE_RETURN_IF_ERROR(Rename(temporary, path));
  return SyncDirectory(ParentPath(path));
}

std::string JoinPath(std::string_view directory, std::string_view name) {
  std::string path(directory);
  if (!path.empty() && path.back() != '/') path += '/';
  path += name;
  return path;
}

std::string ParentPath(std::string_view path) {
  const size_t slash = path.rfind('/');
  if (slash == std::string_view::npos) return ".";
  if (slash == 0) return "/";
  return std::string(path.substr(0, slash));
}

}  // namespace dohle::env
