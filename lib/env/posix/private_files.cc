#include "lib/env/posix/private_files.h"

#include <sys/stat.h>
#include <unistd.h>

namespace dohle::env {

void CreateFilesPrivately() { ::umask(S_IRWXG | S_IRWXO); }

bool BelongsToAnotherUser(const std::string& path) {
  struct stat found = {};
  if (::lstat(path.c_str(), &found) == 0 && found.st_uid != ::geteuid()) return true;
  return ::stat(path.c_str(), &found) == 0 && found.st_uid != ::geteuid();
}

}  // namespace dohle::env
