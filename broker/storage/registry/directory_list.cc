#include "broker/storage/registry/directory_list.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/storage/files/checkpoint_file.h"

namespace dohle::storage {

std::string EncodeDirectoryList(const DirectoryList& list) {
  std::string text = "0\n";
  for (const ListedDirectory& directory : list)
    text += fmt::format("{} {}\n", ToString(directory.id), directory.path);
  return text;
}

DirectoryList ParseDirectoryList(std::string_view text) {
  DirectoryList list;
  while (!text.empty()) {
    const std::string_view line = TakeLine(text);
    const size_t space = line.find(' ');
    if (space == std::string_view::npos) continue;
    if (const auto id = Uuid::Parse(line.substr(0, space)))
      list.push_back({*id, std::string(line.substr(space + 1))});
  }
  return list;
}

bool IsSamePath(std::string_view a, std::string_view b) {
  return a.substr(0, a.find_last_not_of('/') + 1) == b.substr(0, b.find_last_not_of('/') + 1);
}

DirectoryList FindAbsentDirectories(std::span<const DirectoryList> stored, const DirectoryList& opened) {
  const auto has = [](const DirectoryList& list, const DirectoryId& id) {
    return std::ranges::count(list, id, &ListedDirectory::id) > 0;
  };
  DirectoryList absent;
  for (const DirectoryList& list : stored) {
    for (const ListedDirectory& listed : list) {
      // A directory that the same list knows is no replacement, even if it is now mounted at that path.
      const auto replaces = [&](const ListedDirectory& directory) {
        return IsSamePath(directory.path, listed.path) && !has(list, directory.id);
      };
      if (!has(opened, listed.id) && !has(absent, listed.id) && std::ranges::none_of(opened, replaces))
        absent.push_back(listed);
    }
  }
  return absent;
}

}  // namespace dohle::storage
