// Helpers for the lists of topics in the offset requests and their responses (offset_requests.h).
#pragma once

#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/coordinator/state/request_origin.h"
#include "broker/coordinator/state/responses.h"

namespace dohle::coordinator {

inline bool Allowed(const TopicFilter& filter, std::string_view name) { return !filter || filter(name); }

// A loop over a request yields its executor after this many elements.
inline constexpr size_t kElementsPerTurn = 512;

// Gives each topic one entry in a response, in the order in which the topics are first mentioned.
template <typename Topic>
class TopicEntries {
 public:
  // `entries` must be empty and must outlive this object.
  explicit TopicEntries(std::vector<Topic>* entries) : entries_(*entries) {}

  // Returns the entry for the pair of `name` and `id`, and adds it if it is missing.
  Topic& Get(std::string_view name, const Uuid& id = Uuid()) {
    const auto found = indexes_.find(std::pair(kafka::Text(name), id));
    if (found != indexes_.end()) return entries_[found->second];
    Topic& added = entries_.emplace_back();
    added.name = Own(name);
    // The key borrows the bytes of the name, which do not move when the vector grows.
    indexes_.emplace(std::pair(kafka::Text(added.name.view()), id), entries_.size() - 1);
    return added;
  }

 private:
  std::vector<Topic>& entries_;
  absl::flat_hash_map<std::pair<kafka::Text, Uuid>, size_t> indexes_;
};

}  // namespace dohle::coordinator
