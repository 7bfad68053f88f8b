// The interface to the disk, which has a real and a simulated implementation.
//
// The interface is deliberately synchronous. Callers run fast operations, such as an append to the page cache
// or a cached read, directly on their own thread. They run operations that may block, such as Sync(),
// uncached reads, recovery and deletion, through env::BlockingPool. All methods may be called from any
// thread, and concurrent positional I/O on one File needs no lock.
//
// Every error message contains the path. The main error codes are:
//   kNotFound           The path does not exist.
//   kResourceExhausted  The disk is full, or no file descriptors are left. The message states which.
//   kPermissionDenied   The file system is read-only, or the process lacks permission.
//   kDataLoss           The device reported an I/O error.
//   kUnavailable        Only the methods that document this code return it.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"

namespace dohle::env {

// Mark and recognize a status as an I/O error of the device. Corrupt data that was read successfully is also
// kDataLoss, but only a device error affects the other files on the disk. Every FileSystem implementation
// marks its I/O errors in this way.
Status MarkDeviceFailure(Status status);
bool IsDeviceFailure(const Status& status);

class File {
 public:
  virtual ~File() = default;

  // Reads up to `n` bytes at `position` and returns their number, which is less than `n` only at the end of
  // the file.
  virtual StatusOr<size_t> ReadAt(uint64_t position, char* buffer, size_t n) const = 0;
  // Reads like ReadAt(), but never waits for the device. Returns kUnavailable if the data is not in the page
  // cache. At the end of the file it usually returns kUnavailable too, but it may return 0 on an in-memory
  // file system. May return fewer bytes than the file contains.
  virtual StatusOr<size_t> ReadAtIfCached(uint64_t position, char* buffer, size_t n) const = 0;
  // Returns true if the `length` bytes at `position` appear to be in the page cache, and never waits for the
  // device. The result is only a hint, because the kernel may evict the bytes at any time. The default
  // implementation probes one byte in every 64 KiB.
  virtual bool SeemsCached(uint64_t position, uint64_t length) const;
  // Writes the concatenation of `parts` at `position` with a gathered write. After an error, an unspecified
  // part of the data has been written, and the caller should truncate the file.
  virtual Status WriteAt(uint64_t position, std::span<const std::string_view> parts) = 0;
  virtual Status Truncate(uint64_t size) = 0;
  virtual StatusOr<uint64_t> Size() const = 0;
  // Flushes the file to the device (fdatasync). This call blocks, so use it only on I/O threads.
  virtual Status Sync() = 0;
  // Sends the dirty pages of a byte range to the device (sync_file_range), and with `wait` also waits until the
  // device has taken them. That makes nothing durable. After a failure, every Sync() of this object fails too,
  // because the kernel reports the error only once. It does nothing where the system lacks the call. It blocks
  // even without `wait`, so use it only on I/O threads.
  virtual Status WriteBack(uint64_t /*position*/, uint64_t /*length*/, bool /*wait*/) { return OkStatus(); }

  Status WriteAt(uint64_t position, std::string_view data) { return WriteAt(position, {&data, 1}); }
};

// A byte range of a file, typically to be sent with sendfile. The slice keeps the file open.
struct FileSlice {
  std::shared_ptr<const File> file;
  uint64_t position = 0;
  uint64_t length = 0;
};

enum class OpenMode {
  kReadOnly,
  kReadWrite,        // The file must exist.
  kCreate,           // Opens for reading and writing, and creates the file if it is missing.
  kCreateExclusive,  // Like kCreate, but fails with kAlreadyExists if the file exists.
};

// A handle for a whole mounted file system, so that one Sync() can replace thousands of per-file syncs.
class FileSystemSyncer {
 public:
  virtual ~FileSystemSyncer() = default;
  // Flushes all earlier writes and directory changes (syncfs). This call blocks, so use it only on I/O
  // threads. It fails if any writeback on the file system has failed since OpenSyncer(), even for another
  // process.
  virtual Status Sync() = 0;
};

// Holds the lock on a lock file, such as ".lock", until it is destroyed.
class FileLock {
 public:
  virtual ~FileLock() = default;
};

struct DirectoryEntry {
  std::string name;
  bool is_directory = false;
};

struct SpaceInfo {
  uint64_t total_bytes = 0;
  uint64_t free_bytes = 0;  // The space that is available to unprivileged processes.
};

class FileSystem {
 public:
  virtual ~FileSystem() = default;

  virtual StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) = 0;
  // Returns the entries of a directory, sorted by name.
  virtual StatusOr<std::vector<DirectoryEntry>> List(const std::string& path) = 0;
  // Returns whether `path` exists. Also returns false if that cannot be determined, for example after an I/O
  // error.
  virtual bool Exists(const std::string& path) = 0;
  virtual StatusOr<int64_t> ModifiedTimeMs(const std::string& path) = 0;
  virtual Status CreateDirectories(const std::string& path) = 0;
  // Renames `from` to `to`, and replaces `to` if it exists. The change may be lost in a power failure until
  // SyncDirectory() has been called.
  virtual Status Rename(const std::string& from, const std::string& to) = 0;
  // Removes a file or an empty directory. Succeeds if `path` does not exist.
  virtual Status Remove(const std::string& path) = 0;
  // Removes `path` and everything below it. Succeeds if `path` does not exist.
  virtual Status RemoveRecursively(const std::string& path) = 0;
  // Changes the file's permissions so that only the owner can read it and no user can write it.
  virtual Status MakeReadOnly(const std::string& path) = 0;
  // Makes the creations, renames and removals in the directory `path` durable. It does not flush the content
  // of the files. This call blocks, so use it only on I/O threads.
  virtual Status SyncDirectory(const std::string& path) = 0;
  // Opens the file system that contains the directory `path`. Returns kUnimplemented on systems where
  // FileSystemSyncer::Sync() would not report write errors.
  virtual StatusOr<std::unique_ptr<FileSystemSyncer>> OpenSyncer(const std::string& path);
  // Locks the file `path` exclusively, and creates it if it is missing. Returns kFailedPrecondition if it is
  // already locked.
  virtual StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) = 0;
  virtual StatusOr<SpaceInfo> Space(const std::string& path) = 0;

  // Returns the content of a small file, or kOutOfRange if the file is larger than `max_bytes`. A file that
  // reports a size of zero, like those in /proc, is read to its end.
  StatusOr<std::string> ReadFileToString(const std::string& path, uint64_t max_bytes = uint64_t{64} << 20);
  // Replaces the file atomically. It writes and syncs `path`.tmp, renames that to `path`, and syncs the
  // directory. After a crash, the file has either its complete old content or its complete new content.
  // Calls for the same path must not overlap, because they share the temporary file.
  Status WriteFileAtomically(const std::string& path, std::string_view content);
};

// Returns "directory/name".
std::string JoinPath(std::string_view directory, std::string_view name);
// Returns the directory that contains `path`, or "." if `path` has no directory part.
std::string ParentPath(std::string_view path);

}  // namespace dohle::env
