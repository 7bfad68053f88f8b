// Keeps a set of files in one directory equal to contents in memory. The files can be derived again at any
// time, so they are not synced to the disk. The class is not thread-safe.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::local {

class FileSet {
 public:
  // The content of each file, by its name. A name has no slash, and does not begin with two dots.
  using Contents = std::map<std::string, std::string>;

  explicit FileSet(std::string directory) : directory_(std::move(directory)) {}

  // Writes the files that have changed since the last call, and removes those that this object has written
  // and that `contents` lacks. Each file is replaced atomically. All files are written before the first one
  // is replaced, so that a certificate and its key change almost at once. After an error, call it again.
  Status Update(env::FileSystem& file_system, const Contents& contents);

 private:
  std::string directory_;
  Contents written_;
};

}  // namespace dohle::local
