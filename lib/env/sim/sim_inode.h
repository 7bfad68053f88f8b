// SimInode is a file or directory of a SimDisk. It holds both the current state and the durable state that
// would remain after a power failure.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/xoshiro.h"

namespace dohle::env {

class SimInode {
 public:
  // `used` is the disk's shared counter of used bytes, which every inode keeps up to date.
  SimInode(bool is_directory, std::shared_ptr<uint64_t> used)
      : is_directory_(is_directory), used_(std::move(used)) {}
  SimInode(const SimInode&) = delete;
  ~SimInode();

  bool is_directory() const { return is_directory_; }
  int64_t modified_ms = 0;
  uint64_t evicted_bytes = 0;  // The page cache never has this many bytes at the start of the file.
  // Counts a reference from a directory entry or an open handle. The file's bytes count as used while it has
  // at least one reference.
  void AddUser() {
    if (users_++ == 0) *used_ += content_.size();
  }
  void RemoveUser() {
    if (--users_ == 0) *used_ -= content_.size();
  }

  // --- Methods for files
  const std::string& content() const { return content_; }
  void Write(uint64_t position, std::string_view data);
  void Truncate(uint64_t size);
  void Corrupt(uint64_t position, uint8_t mask);
  // Durably overwrites bytes that must lie within the current content.
  void Overwrite(uint64_t position, std::string_view data);
  // Makes the current state durable. This method also applies to directories.
  void Sync();

  // --- Methods for directories
  using Entries = std::map<std::string, std::shared_ptr<SimInode>, std::less<>>;
  const Entries& entries() const { return entries_; }
  // An atomic change of directory entries. A null inode removes the name. For a rename between directories,
  // `with` is the other directory. If this change survives, so do that directory's first `with_change`
  // changes.
  struct Change {
    std::vector<std::pair<std::string, std::shared_ptr<SimInode>>> names;
    std::shared_ptr<SimInode> with;
    size_t with_change = 0;
  };
  // Applies `change` to the current entries, and records it as not yet durable.
  void Apply(Change change);
  // Returns the number of changes that were ever applied to this directory, whether synced or not.
  size_t changes() const { return first_change_ + changes_.size(); }

  // Simulate a power failure. ChooseSurvivors() randomly decides which unsynced changes become durable, and
  // RevertToDurableState() resets the current state to the durable state. Call ChooseSurvivors() on all
  // inodes of the disk first, because a rename affects two directories.
  void ChooseSurvivors(Xoshiro& random);
  void RevertToDurableState();

 private:
  struct FileChange {
    bool truncate = false;
    uint64_t position = 0;  // For a truncation, the new size.
    std::string data;
  };
  void SetContentSize(uint64_t size);
  void SetEntry(const std::string& name, std::shared_ptr<SimInode> inode);
  void SurviveUpTo(size_t changes);

  const bool is_directory_;
  const std::shared_ptr<uint64_t> used_;
  int users_ = 0;

  std::string content_;
  std::string synced_content_;
  std::vector<FileChange> file_changes_;  // The changes since the last sync.

  Entries entries_;
  Entries synced_entries_;
  std::deque<Change> changes_;  // The changes since the last sync.
  size_t first_change_ = 0;     // The number of changes that precede `changes_`.
};

}  // namespace dohle::env
