// Lets a test control an LD_PRELOAD library through the first line of a file that an environment variable
// names. The file is read with raw system calls, to avoid the functions that the library intercepts.
#pragma once

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

// Reads the first line of the file that the environment variable `variable` names into `line`, which has room
// for `size` bytes, and removes the newline. Returns 1 on success. Returns 0 if the variable is unset, or if
// the file is missing or empty.
static int read_control(const char* variable, char* line, size_t size) {
  const char* path = getenv(variable);
  if (path == NULL) return 0;
  const int fd = (int)syscall(SYS_openat, AT_FDCWD, path, O_RDONLY | O_CLOEXEC, 0);
  if (fd < 0) return 0;
  const long n = syscall(SYS_read, fd, line, size - 1);
  syscall(SYS_close, fd);
  if (n <= 0) return 0;
  line[n] = 0;
  line[strcspn(line, "\n")] = 0;
  return 1;
}
