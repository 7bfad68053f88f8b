// A read-only file whose content is in memory, so that a FileSlice can carry bytes that are on no disk.
#pragma once

#include <string>
#include <string_view>
#include <typeinfo>
#include <utility>

#include "lib/env/file_system.h"

namespace dohle::env {

// The class is thread-safe, and no method blocks.
class MemoryFile final : public File {
 public:
  explicit MemoryFile(std::string bytes) : bytes_(std::move(bytes)) {}

  std::string_view bytes() const { return bytes_; }

  StatusOr<size_t> ReadAt(uint64_t position, char* buffer, size_t n) const override {
    return position < bytes_.size() ? bytes_.copy(buffer, n, position) : 0;
  }
  StatusOr<size_t> ReadAtIfCached(uint64_t position, char* buffer, size_t n) const override {
    return ReadAt(position, buffer, n);
  }
  Status WriteAt(uint64_t, std::span<const std::string_view>) override { return ReadOnlyError(); }
  Status Truncate(uint64_t) override { return ReadOnlyError(); }
  StatusOr<uint64_t> Size() const override { return bytes_.size(); }
  Status Sync() override { return OkStatus(); }

 private:
  static Status ReadOnlyError() { return absl::PermissionDeniedError("a file in memory is read-only"); }

  const std::string bytes_;
};

// Returns the bytes of `slice` if it is part of a MemoryFile, and otherwise an empty view.
inline std::string_view BytesInMemory(const FileSlice& slice) {
  const File* file = slice.file.get();
  if (file == nullptr || typeid(*file) != typeid(MemoryFile)) return {};
  return static_cast<const MemoryFile*>(file)->bytes().substr(slice.position, slice.length);
}

}  // namespace dohle::env
