// Keeps other users of the machine out of the files and pages that hold credentials. It is meant for the main
// file of a program.
#pragma once

#include <string>

#include "lib/env/transport.h"

namespace dohle::env {

// Gives all files that this process and its children create from now on the mode 0600, and all directories
// the mode 0700. A file is therefore never readable by others, not even for a moment.
void CreateFilesPrivately();

// Returns whether `path` exists and belongs to another user than that of this process. For a symbolic link, both the
// link and its target count.
bool BelongsToAnotherUser(const std::string& path);

// Returns whether an open socket of this process's user connects `client` to `server`, which are IPv4 addresses of
// this machine. Returns false if the kernel does not report that (see sock_diag(7)). It does not block.
bool IsOwnUsersConnection(const Endpoint& client, const Endpoint& server);

}  // namespace dohle::env
