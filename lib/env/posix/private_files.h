// Keeps other users of the machine out of files that hold credentials. It is meant for the startup code of a
// program.
#pragma once

#include <string>

namespace dohle::env {

// Gives all files that this process and its children create from now on the mode 0600, and all directories
// the mode 0700. A file is therefore never readable by others, not even for a moment.
void CreateFilesPrivately();

// Returns whether `path` exists and belongs to another user than that of this process. For a symbolic link, both the
// link and its target count.
bool BelongsToAnotherUser(const std::string& path);

}  // namespace dohle::env
