// Distinguishes the files that a broker creates in the directory of a log from those that another program has
// put there, such as an administrator's copy of a segment. The broker never deletes the latter.
//
// A file is recognized by its name. The files of Apache Kafka count too, because Dohle takes over its
// directories. A new file of a log must therefore be named like a segment's file, or start with "dohle-" and
// contain no dot.
#pragma once

#include <string>
#include <string_view>

#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

// Returns true if a broker creates files with this name in the directory of a log. The function is pure.
bool IsOwnFileName(std::string_view name);

// Returns true if `directory` has entries, but none that a broker has created. Returns false if that is
// unknown. Blocks.
bool IsForeignDirectory(env::FileSystem& file_system, const std::string& directory);

// Removes `path`, which is a file of a segment or a directory with the files of a log. Succeeds if it does
// not exist. A directory that holds other files stays with those files, and so does a link to a directory. If
// its name ends with "-delete", it is renamed to "-stray", so that later starts leave it alone. Blocks.
Status RemoveOwnFiles(env::FileSystem& file_system, const std::string& path);

}  // namespace dohle::storage
