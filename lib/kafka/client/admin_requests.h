// The limits of admin requests, and the pure functions that split a list of items into such requests. Only
// the admin classes in this directory use them.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "lib/kafka/text.h"

namespace dohle::kafka::client {

// The timeout in requests to the controller. It is shorter than a connection's default request timeout.
inline constexpr int32_t kControllerTimeoutMs = 20'000;

// Returns the text, or an empty view if it is null.
inline std::string_view View(const std::optional<Text>& text) {
  return text ? text->view() : std::string_view();
}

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
