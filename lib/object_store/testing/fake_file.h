// A read-only file in memory, as the source of an upload. Every second MiB, starting with the first, is
// missing from the page cache.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "lib/env/file_system.h"

namespace dohle::object_store {

class FakeFile final : public env::File {
 public:
  // `wait_for_disk` is called before each blocking read.
  explicit FakeFile(
      std::string bytes, std::function<void()> wait_for_disk = [] {})
      : bytes_(std::move(bytes)), wait_for_disk_(std::move(wait_for_disk)) {}

  StatusOr<size_t> ReadAt(uint64_t position, char* buffer, size_t n) const override {
    wait_for_disk_();
    return bytes_.copy(buffer, n, position);
  }
  StatusOr<size_t> ReadAtIfCached(uint64_t position, char* buffer, size_t n) const override {
    if ((position >> 20) % 2 == 0) return UnavailableError("not cached");
    return bytes_.copy(buffer, n, position);
  }
  Status WriteAt(uint64_t, std::span<const std::string_view>) override {
    return UnavailableError("read-only");
  }
  Status Truncate(uint64_t) override { return UnavailableError("read-only"); }
  StatusOr<uint64_t> Size() const override { return bytes_.size(); }
  Status Sync() override { return OkStatus(); }

 private:
  const std::string bytes_;
  const std::function<void()> wait_for_disk_;
};

}  // namespace dohle::object_store
