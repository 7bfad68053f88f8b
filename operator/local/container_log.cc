#include "operator/local/container_log.h"

#include <algorithm>

#include "lib/base/log.h"

namespace dohle::local {
namespace {

constexpr uint64_t kMessageBytes = 2048;

StatusOr<std::string> ReadEnd(env::FileSystem& files, const std::string& path, uint64_t begin) {
  DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file, files.Open(path, env::OpenMode::kReadOnly));
  DOHLE_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  const uint64_t from = std::max(std::min(begin, size), size - std::min(size, kMessageBytes));
  std::string text(size - from, '\0');
  DOHLE_ASSIGN_OR_RETURN(const size_t read, file->ReadAt(from, text.data(), text.size()));
  text.resize(read);
  // Drop the truncated first line, unless it is the only one.
  const size_t first = text.find('\n');
  if (from > begin && first != std::string::npos && first + 1 < text.size()) text.erase(0, first + 1);
  return text;
}

StatusOr<uint64_t> RotateIfLong(env::FileSystem& files, const std::string& path) {
  if (!files.Exists(path)) return 0;
  DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file, files.Open(path, env::OpenMode::kReadOnly));
  DOHLE_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  if (size <= kMaxContainerLogBytes) return size;
  DOHLE_RETURN_IF_ERROR(files.Rename(path, path + ".1"));
  return 0;
}

}  // namespace

uint64_t BeginContainerLog(env::FileSystem& files, const std::string& path) {
  const StatusOr<uint64_t> size = RotateIfLong(files, path);
  if (!size.ok()) log::Warning("pods", "{}", Message(size.status()));
  return size.value_or(0);
}

std::string EndOfContainerLog(env::FileSystem& files, const std::string& path, uint64_t begin) {
  return ReadEnd(files, path, begin).value_or("");
}

}  // namespace dohle::local
