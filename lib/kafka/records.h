// Records is the value of a `records` field: encoded record batches, held as a sequence of parts. Each part
// is a borrowed view, an owned string or a file slice. Large file slices are sent with sendfile. The bytes of
// a borrowed view must outlive the object.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "lib/env/file_system.h"

namespace dohle::kafka {

class Records {
 public:
  using Part = std::variant<std::string_view, std::string, env::FileSlice>;

  Records() = default;
  explicit Records(std::string_view borrowed) { Append(borrowed); }
  explicit Records(std::string&& owned) { Append(std::move(owned)); }
  explicit Records(env::FileSlice slice) { Append(std::move(slice)); }

  // Appends a part, unless it is empty.
  void Append(std::string_view borrowed);
  void Append(std::string&& owned);
  void Append(env::FileSlice slice);

  const std::vector<Part>& parts() const { return parts_; }
  uint64_t size() const;
  bool empty() const { return parts_.empty(); }

  // Returns the bytes if they consist of a single in-memory part, as in every decoded message. Otherwise
  // returns an empty view, even though the object may not be empty.
  std::string_view contiguous() const;

  // Compares part by part, so the same bytes in differently split parts are not equal. File slices are equal
  // if they refer to the same range of the same File object.
  friend bool operator==(const Records& a, const Records& b);

 private:
  std::vector<Part> parts_;
};

uint64_t PartSize(const Records::Part& part);

}  // namespace dohle::kafka
