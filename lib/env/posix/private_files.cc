#include "lib/env/posix/private_files.h"

#include <sys/stat.h>

#include <cerrno>

#include "lib/env/posix/errno_status.h"

namespace dohle::env {

void CreateFilesPrivately() { ::umask(S_IRWXG | S_IRWXO); }

Status MakePrivate(const std::string& path) {
  struct stat info{};
  if (::stat(path.c_str(), &info) == 0 && ::chmod(path.c_str(), info.st_mode & S_IRWXU) == 0)
    return OkStatus();
  return errno == ENOENT ? OkStatus() : ErrnoStatus(errno, "change the mode of", path);
}

}  // namespace dohle::env
