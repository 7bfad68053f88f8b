#include "operator/local/file_set.h"

#include <memory>
#include <vector>

namespace dohle::local {

Status FileSet::Update(env::FileSystem& file_system, const Contents& contents) {
  if (contents == written_) return OkStatus();
  DOHLE_RETURN_IF_ERROR(file_system.CreateDirectories(directory_));
  std::vector<std::string> changed;
  // The drafts are numbered, because a name may already have the greatest length that a file system allows.
  const auto draft = [this](size_t number) { return fmt::format("{}/..{}", directory_, number); };
  for (const auto& [name, content] : contents) {
    if (const auto old = written_.find(name); old != written_.end() && old->second == content) continue;
    DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                           file_system.Open(draft(changed.size()), env::OpenMode::kCreate));
    DOHLE_RETURN_IF_ERROR(file->Truncate(0));
    if (!content.empty()) DOHLE_RETURN_IF_ERROR(file->WriteAt(0, content));
    changed.push_back(name);
  }
  for (size_t i = 0; i < changed.size(); ++i) {
    DOHLE_RETURN_IF_ERROR(file_system.Rename(draft(i), env::JoinPath(directory_, changed[i])));
    written_[changed[i]] = contents.at(changed[i]);
  }
  for (const auto& [name, content] : Contents(written_)) {
    if (contents.contains(name)) continue;
    DOHLE_RETURN_IF_ERROR(file_system.Remove(env::JoinPath(directory_, name)));
    written_.erase(name);
  }
  return OkStatus();
}

}  // namespace dohle::local
