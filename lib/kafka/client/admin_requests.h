// The limits of admin requests, and the helpers that split a list of items into such requests and collect
// the results. Only the admin classes in this directory use them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/text.h"

namespace dohle::kafka::client {

// The timeout in requests to the controller. It is shorter than a connection's default request timeout.
inline constexpr int32_t kControllerTimeoutMs = 20'000;

// Returns the text, or an empty view if it is null.
inline std::string_view View(const std::optional<Text>& text) {
  return text ? text->view() : std::string_view();
}

// Copies the name of a topic from a response. Callers copy it again for each partition, so a forged name must not be
// arbitrarily long. A truncated name still exceeds the limit of 249 characters, and so equals no real name.
inline std::string CopyTopicName(std::string_view name) { return std::string(name.substr(0, 250)); }

// Returns the status of a response, or of one of its entries, that has an error code and an error message.
template <typename Entry>
Status StatusOfEntry(const Entry& entry) {
  return StatusFromKafka(entry.error_code, View(entry.error_message));
}

// Collects one result for each item of a call, in the order of the items. Responses identify an item by a key,
// and may list the items in any order. An item that no response mentions gets kUnavailable.
template <typename Result, typename Key = std::string_view>
class ItemResults {
 public:
  explicit ItemResults(size_t count)
      : results_(count, absl::UnavailableError("the broker's response has no result for this item")) {}

  // Records that the item at `index` is requested under `key`, which must stay valid.
  void Expect(Key key, size_t index) { indexes_[key] = index; }
  // Stores a result and returns the index of its item, unless its key was not requested.
  std::optional<size_t> Set(Key key, Result result) {
    const auto found = indexes_.find(key);
    if (found == indexes_.end()) return std::nullopt;
    results_[found->second] = std::move(result);
    return found->second;
  }

  std::vector<Result> Finish() { return std::move(results_); }
  // Finishes after a failed request. The items from the index `begin` on get `error`.
  std::vector<Result> FailFrom(size_t begin, const Status& error) {
    for (size_t i = begin; i < results_.size(); ++i) results_[i] = error;
    return Finish();
  }

 private:
  std::vector<Result> results_;
  std::map<Key, size_t> indexes_;
};

// The half-open range [begin, end) of the items that go into one request.
struct Slice {
  size_t begin = 0;
  size_t end = 0;
  bool operator==(const Slice&) const = default;
};
// These limits apply to one request. A KRaft controller writes at most 10,000 metadata records per request
// (QuorumController.MAX_RECORDS_PER_USER_OP).
inline constexpr size_t kMaxRecordsPerAdminRequest = 8000;
inline constexpr size_t kMaxItemsPerAdminRequest = 1000;
// Splits items into slices of at most `max_items` items and a total cost of at most `max_cost`. `costs`
// holds the number of metadata records that each item produces. An item that exceeds `max_cost` gets its own
// slice.
std::vector<Slice> SplitByCost(const std::vector<size_t>& costs, size_t max_items = kMaxItemsPerAdminRequest,
                               size_t max_cost = kMaxRecordsPerAdminRequest);
std::vector<Slice> SplitByCount(size_t n, size_t max_items = kMaxItemsPerAdminRequest);

}  // namespace dohle::kafka::client
