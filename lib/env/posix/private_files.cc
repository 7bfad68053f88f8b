#include "lib/env/posix/private_files.h"

#include <sys/stat.h>

namespace dohle::env {

void CreateFilesPrivately() { ::umask(S_IRWXG | S_IRWXO); }

}  // namespace dohle::env
