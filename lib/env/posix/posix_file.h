// PosixFile implements env::File on a file descriptor. PosixConnection uses the descriptor for sendfile.
#pragma once

#include <mutex>
#include <string>

#include "lib/env/file_system.h"
#include "lib/env/posix/unique_fd.h"

namespace dohle::env {

class PosixFile : public File {
 public:
  PosixFile(UniqueFd fd, std::string path) : fd_(std::move(fd)), path_(std::move(path)) {}
  // The last close of a deleted file frees its blocks, so an event loop leaves that close to another thread.
  ~PosixFile() override;

  StatusOr<size_t> ReadAt(uint64_t position, char* buffer, size_t n) const override;
  StatusOr<size_t> ReadAtIfCached(uint64_t position, char* buffer, size_t n) const override;
  bool SeemsCached(uint64_t position, uint64_t length) const override;
  using File::WriteAt;
  Status WriteAt(uint64_t position, std::span<const std::string_view> parts) override;
  Status Truncate(uint64_t size) override;
  StatusOr<uint64_t> Size() const override;
  Status Sync() override;
  Status WriteBack(uint64_t position, uint64_t length, bool wait) override;

  int fd() const { return fd_.get(); }

 private:
  UniqueFd fd_;
  std::string path_;
  // WriteBack() holds the mutex during its system call, so that Sync() cannot miss an error that the call has taken.
  std::mutex write_back_mutex_;
  int write_back_errno_ = 0;
};

}  // namespace dohle::env
