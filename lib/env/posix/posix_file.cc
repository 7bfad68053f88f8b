#include "lib/env/posix/posix_file.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <optional>

#include "lib/env/executor.h"
#include "lib/env/posix/errno_status.h"
#include "lib/env/posix/thread_pool.h"

namespace dohle::env {
namespace {

constexpr size_t kSlicesPerCall = 64;

bool LivesInMemory(int fd) {
  struct statfs info{};
  return ::fstatfs(fd, &info) == 0 && (info.f_type == TMPFS_MAGIC || info.f_type == RAMFS_MAGIC);
}

// Returns the number of cached pages that overlap a range of a file. Returns nullopt before Linux 6.5, and if a
// seccomp profile refuses the call. The C library has no wrapper for cachestat(2).
std::optional<uint64_t> CountCachedPages(int fd, uint64_t position, uint64_t length) {
  constexpr int kCachestat = 451;  // The number is the same on x86-64 and ARM64.
  const std::array<uint64_t, 2> range = {position, length};
  std::array<uint64_t, 5> counts = {};  // The first field of struct cachestat is nr_cache.
  if (::syscall(kCachestat, fd, range.data(), counts.data(), 0) != 0) return std::nullopt;
  return counts[0];
}

}  // namespace

PosixFile::~PosixFile() {
  struct stat info{};
  if (Executor::Current() == nullptr || ::fstat(fd_.get(), &info) != 0 || info.st_nlink > 0) return;
  // A file can outlive its Env, so this pool belongs to the process.
  static ThreadPool& closer = *new ThreadPool(1);
  closer.Submit([fd = std::move(fd_)]() mutable { const UniqueFd closed = std::move(fd); });
}

bool PosixFile::SeemsCached(uint64_t position, uint64_t length) const {
  // A short range needs at most three probes, which cost no more than counting its pages.
  constexpr uint64_t kMinCountedBytes = 128 * 1024;
  if (length < kMinCountedBytes) return File::SeemsCached(position, length);
  static const auto kPageBytes = static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
  const uint64_t last = position + length - 1;
  const uint64_t cached_pages = CountCachedPages(fd_.get(), position, length).value_or(0);
  // Some file systems keep their pages elsewhere, so a count of zero proves nothing.
  if (cached_pages == 0) return File::SeemsCached(position, length);
  // Unlike a probe, the count does not make the calling thread allocate pages and start a read ahead.
  if (cached_pages < last / kPageBytes - position / kPageBytes + 1) return false;
  // The count includes pages that are still being read ahead. The last page is usually the last to arrive.
  return File::SeemsCached(last, 1);
}

StatusOr<size_t> PosixFile::ReadAt(uint64_t position, char* buffer, size_t n) const {
  size_t done = 0;
  while (done < n) {
    const ssize_t got =
        TEMP_FAILURE_RETRY(::pread(fd_.get(), buffer + done, n - done, static_cast<off_t>(position + done)));
    if (got < 0) return ErrnoStatus(errno, "read", path_);
    if (got == 0) break;
    done += static_cast<size_t>(got);
  }
  return done;
}

StatusOr<size_t> PosixFile::ReadAtIfCached(uint64_t position, char* buffer, size_t n) const {
  if (n == 0) return size_t{0};
  const iovec part{buffer, n};
  const ssize_t got =
      TEMP_FAILURE_RETRY(::preadv2(fd_.get(), &part, 1, static_cast<off_t>(position), RWF_NOWAIT));
  if (got > 0) return static_cast<size_t>(got);
  // Before Linux 5.11, a page that is marked for readahead returns 0 bytes instead of EAGAIN. Only a
  // blocking read can distinguish that from the end of the file.
  if (got == 0) errno = EAGAIN;
  if (errno != EAGAIN && errno != EOPNOTSUPP && errno != ENOSYS) return ErrnoStatus(errno, "read", path_);
  // On older kernels tmpfs does not support RWF_NOWAIT, but it never waits for a device either. On other
  // file systems without the flag, every read goes through the I/O threads, which is slower but never
  // stalls.
  if (errno != EAGAIN && LivesInMemory(fd_.get())) return ReadAt(position, buffer, n);
  return UnavailableError("{} at {} is not cached", path_, position);
}

Status PosixFile::WriteAt(uint64_t position, std::span<const std::string_view> parts) {
  size_t skip = 0;  // The number of bytes of the first part that are already written.
  while (!parts.empty()) {
    if (skip == parts.front().size()) {
      parts = parts.subspan(1);
      skip = 0;
      continue;
    }
    std::array<iovec, kSlicesPerCall> vector;
    const size_t count = std::min(parts.size(), kSlicesPerCall);
    for (size_t i = 0; i < count; ++i) {
      const std::string_view part = i == 0 ? parts[i].substr(skip) : parts[i];
      vector[i] = {const_cast<char*>(part.data()), part.size()};
    }
    const ssize_t put = TEMP_FAILURE_RETRY(
        ::pwritev(fd_.get(), vector.data(), static_cast<int>(count), static_cast<off_t>(position)));
    if (put < 0) return ErrnoStatus(errno, "write", path_);
    position += static_cast<uint64_t>(put);
    for (skip += static_cast<size_t>(put); !parts.empty() && skip >= parts.front().size();
         parts = parts.subspan(1)) {
      skip -= parts.front().size();
    }
  }
  return OkStatus();
}

Status PosixFile::Truncate(uint64_t size) {
  if (::ftruncate(fd_.get(), static_cast<off_t>(size)) != 0) return ErrnoStatus(errno, "truncate", path_);
  return OkStatus();
}

StatusOr<uint64_t> PosixFile::Size() const {
  struct stat info{};
  if (::fstat(fd_.get(), &info) != 0) return ErrnoStatus(errno, "stat", path_);
  return static_cast<uint64_t>(info.st_size);
}

Status PosixFile::Sync() {
  if (::fdatasync(fd_.get()) != 0) return ErrnoStatus(errno, "sync", path_);
  const std::lock_guard<std::mutex> lock(write_back_mutex_);
  return write_back_errno_ == 0 ? OkStatus() : ErrnoStatus(write_back_errno_, "write back", path_);
}

Status PosixFile::WriteBack(uint64_t position, uint64_t length, bool wait) {
  if (length == 0) return OkStatus();  // The system call would write the rest of the file.
  const unsigned flags =
      wait ? SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER
           : SYNC_FILE_RANGE_WRITE;
  // Only a call that waits takes the file's pending error.
  std::unique_lock<std::mutex> lock(write_back_mutex_, std::defer_lock);
  if (wait) lock.lock();
  const auto write = [&] {
    return ::sync_file_range(fd_.get(), static_cast<off_t>(position), static_cast<off_t>(length), flags);
  };
  if (TEMP_FAILURE_RETRY(write()) == 0) return OkStatus();
  const int error = errno;
  // A sandbox may refuse the call. The pages then stay dirty until the next sync.
  if (error == ENOSYS || error == EPERM || error == EOPNOTSUPP) return OkStatus();
  if (!wait) lock.lock();
  write_back_errno_ = error;
  return ErrnoStatus(error, "write back", path_);
}

}  // namespace dohle::env
