// Keeps other users of the machine out of files that hold credentials. It is meant for the startup code of a
// program.
#pragma once

namespace dohle::env {

// Gives all files that this process and its children create from now on the mode 0600, and all directories
// the mode 0700. A file is therefore never readable by others, not even for a moment.
void CreateFilesPrivately();

}  // namespace dohle::env
