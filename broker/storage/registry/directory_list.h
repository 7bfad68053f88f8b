// Remembers which log directories a broker has used, so that a start notices one that was left out of
// log.dirs.
//
// If a node has several directories, each of them holds the file `dohle-log-directories`. Its first line is
// the version 0, and every further line has the id and the path of one log directory. Apache Kafka ignores
// the file.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/ids.h"

namespace dohle::storage {

inline constexpr std::string_view kDirectoryListFile = "dohle-log-directories";

struct ListedDirectory {
  DirectoryId id;
  std::string path;

  friend bool operator==(const ListedDirectory&, const ListedDirectory&) = default;
};
using DirectoryList = std::vector<ListedDirectory>;

// These functions are pure. The parser skips malformed lines, because the other directories have copies.
std::string EncodeDirectoryList(const DirectoryList& list);
DirectoryList ParseDirectoryList(std::string_view text);

// Returns true if the two paths differ at most in trailing slashes.
bool IsSamePath(std::string_view a, std::string_view b);

// Returns the directories in the `stored` lists that are not among the `opened` ones. A directory is left out
// of the result if a new directory has taken its path, because its disk was then replaced. The function is
// pure.
DirectoryList FindAbsentDirectories(std::span<const DirectoryList> stored, const DirectoryList& opened);

}  // namespace dohle::storage
