// SimDisk is the disk of a simulated node: an in-memory directory tree that tracks which data would survive a
// power failure. It persists across the node's crashes. Tests inject faults through this class, and the node
// accesses it through SimFileSystem. The class is not thread-safe.
//
// A power failure has these effects, which are harsher than on most real file systems but allowed by POSIX:
//   - A file keeps its content as of its last Sync(). The seed decides whether each later write or truncation
//     is kept or dropped. A write may also be torn, so that only a prefix of it is kept.
//   - A directory keeps its entries as of its last SyncDirectory(). Of the later creations, renames and
//     removals, it keeps a prefix whose length the seed decides.
//   - A rename is atomic.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"
#include "lib/base/xoshiro.h"
#include "lib/env/file_system.h"

namespace dohle::env {

class SimInode;

enum class DiskOp { kAny, kOpen, kRead, kWrite, kSync, kTruncate, kRename, kRemove, kList, kCreateDirectory };
enum class DiskFaultKind {
  kIoError,
  kNoSpace,
  kReadOnly,
  kTooManyFiles,
  kMisdirected,  // A write reports success, but durably overwrites part of a random file instead.
};

// A rule that makes operations fail. `pattern` must match the whole path, and '*' matches any sequence of
// characters, including '/'. A rename is matched by its source path. An open file is matched by the path with
// which it was opened, even after a rename.
//
// With DiskOp::kAny, a fault also makes reads fail, unless its kind is kReadOnly or kMisdirected.
// DiskOp::kRead includes ModifiedTimeMs() and Space(), and DiskOp::kSync includes File::WriteBack().
// No fault affects Exists() or File::Size().
struct DiskFault {
  std::string pattern = "*";
  DiskOp op = DiskOp::kAny;
  DiskFaultKind kind = DiskFaultKind::kIoError;
  int64_t skip = 0;           // The number of matching operations that succeed before the first failure.
  int64_t times = INT64_MAX;  // The number of matching operations that then fail.
};

// Returns whether `text` matches `pattern`, in which '*' stands for any sequence of characters.
bool MatchesPattern(std::string_view pattern, std::string_view text);

class SimDisk {
 public:
  explicit SimDisk(uint64_t seed);
  ~SimDisk();

  // --- Methods for tests
  // Sets the size of the disk. A write that does not fit fails with kResourceExhausted, and may leave part of
  // its data in the file.
  void set_capacity(uint64_t bytes) { capacity_ = bytes; }
  uint64_t used_bytes() const { return *used_; }
  // Sets the space that other programs occupy. used_bytes() does not include it.
  void set_foreign_bytes(uint64_t bytes) { foreign_bytes_ = bytes; }
  // Sets the probability that ReadAtIfCached() misses the page cache.
  void set_cold_read_chance(double chance) { cold_read_chance_ = chance; }
  // Installs a fault and returns an id for RemoveFault().
  int AddFault(DiskFault fault);
  void RemoveFault(int fault);
  void ClearFaults() { faults_.clear(); }
  // Flips the bits in `mask` of one byte of a file, both in the cache and on the medium. Returns false if the
  // byte does not exist.
  bool Corrupt(const std::string& path, uint64_t position, uint8_t mask = 0xff);
  // Simulates the data loss of a power failure. Open handles remain usable, so tests should normally call
  // SimNode::Crash(), which also invalidates them.
  void LoseUnsynced();
  // Makes all previous writes durable.
  void SyncAll();
  // Replaces the disk with an empty one of the default capacity, and removes all faults. The node must be
  // down.
  void Replace();

  // --- Methods for SimFileSystem
  // Returns the error that an installed fault causes for `op`, or OK. `writes` states whether the operation
  // fails on a read-only file system. The matching faults are tried in the order of their installation, until
  // one of them fails the operation. The call counts towards the `skip` and `times` of each fault that was
  // tried. The methods below do not call Check(), so the caller must do that first.
  Status Check(DiskOp op, const std::string& path, bool writes);
  // Returns whether this write to `path` should be misdirected, and counts the write towards the first
  // matching fault. Write() already calls this method.
  bool Misdirects(const std::string& path);
  // Decides randomly whether a read misses the page cache.
  bool ReadIsCold();
  StatusOr<std::shared_ptr<SimInode>> Find(const std::string& path);
  StatusOr<std::shared_ptr<SimInode>> Open(const std::string& path, OpenMode mode, int64_t now_ms);
  Status CreateDirectories(const std::string& path, int64_t now_ms);
  Status Rename(const std::string& from, const std::string& to);
  Status Remove(const std::string& path, bool recursively);
  Status Write(SimInode& file, uint64_t position, std::string_view data, const std::string& path);
  Status Truncate(SimInode& file, uint64_t size, const std::string& path);
  SpaceInfo Space() const;

 private:
  struct Place {
    std::shared_ptr<SimInode> directory;
    std::string name;
  };
  StatusOr<Place> Locate(const std::string& path);
  std::shared_ptr<SimInode> NewInode(bool is_directory, int64_t now_ms);
  std::vector<std::shared_ptr<SimInode>> AllInodes();
  // Counts an operation that matches `fault`, and returns whether the operation should fail.
  static bool Takes(DiskFault& fault);
  void WriteMisdirected(std::string_view data);

  struct LiveFault {
    DiskFault fault;
    int id;
  };
  Xoshiro random_;
  std::shared_ptr<uint64_t> used_;
  std::shared_ptr<SimInode> root_;
  std::vector<std::weak_ptr<SimInode>> inodes_;  // In order of creation.
  static constexpr uint64_t kDefaultCapacity = uint64_t{1} << 40;
  uint64_t capacity_ = kDefaultCapacity;
  uint64_t foreign_bytes_ = 0;
  double cold_read_chance_ = 0;
  std::vector<LiveFault> faults_;
  int next_fault_ = 1;
};

}  // namespace dohle::env
