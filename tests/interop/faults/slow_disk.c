// An LD_PRELOAD library that makes a program's disk slow.
//
// The environment variable SLOW_DISK names a control file that holds a time in milliseconds. While the file
// exists, every sync takes a random time up to that limit. So does one write in 200, which blocks an event loop.
#define _GNU_SOURCE
#undef _FILE_OFFSET_BITS
#include <dlfcn.h>
#include <sys/uio.h>

#include "control_file.h"

static void delay_one_in(int calls) {
  char line[32];
  if (random() % calls != 0 || !read_control("SLOW_DISK", line, sizeof(line))) return;
  usleep((useconds_t)(random() % (atol(line) + 1) * 1000));
}

#define SLOW(calls, result, name, parameters, arguments)          \
  result name parameters {                                        \
    delay_one_in(calls);                                          \
    return ((__typeof__(&name))dlsym(RTLD_NEXT, #name))arguments; \
  }
SLOW(1, int, fsync, (int fd), (fd))
SLOW(1, int, fdatasync, (int fd), (fd))
SLOW(200, ssize_t, pwritev, (int fd, const struct iovec* from, int n, off_t at), (fd, from, n, at))
SLOW(200, ssize_t, pwritev64, (int fd, const struct iovec* from, int n, off64_t at), (fd, from, n, at))
SLOW(200, ssize_t, pwritev2, (int fd, const struct iovec* from, int n, off_t at, int flags),
     (fd, from, n, at, flags))
SLOW(200, ssize_t, pwritev64v2, (int fd, const struct iovec* from, int n, off64_t at, int flags),
     (fd, from, n, at, flags))
