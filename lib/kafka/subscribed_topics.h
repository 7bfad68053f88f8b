// Reads the topics that the members of a consumer group subscribe to. Clients control this data, so both the
// time to read it and the memory to keep it are bounded. The classes are not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dohle::kafka {

// Collects topic names from the metadata of one group's members. It keeps views of the metadata, which must
// outlive the parser and its result.
class SubscriptionParser {
 public:
  // One parser reads at most this many names in total, over all calls and therefore over all members.
  // Repeated and filtered names count too. Only a subscription whose list equals that of the previous one is
  // not counted.
  static constexpr size_t kMaxNames = 250'000;

  using Filter = std::function<bool(std::string_view topic)>;
  // If `keep` is set, the parser collects only the topics for which it returns true.
  explicit SubscriptionParser(Filter keep = nullptr) : keep_(std::move(keep)) {}

  // Adds the topics of a ConsumerProtocolSubscription of any version. Returns false if the metadata is
  // malformed or exceeds kMaxNames. The result is incomplete in that case.
  bool AddSubscription(std::string_view metadata);
  // Does the same for a ConsumerProtocolAssignment. Topics without partitions are left out.
  bool AddAssignment(std::string_view assignment);

  // Returns the distinct topics in ascending order. Call it only once.
  std::vector<std::string_view> TakeTopics();

 private:
  // Returns the bytes of the list, or an empty view if the list cannot be read.
  std::string_view AddList(std::string_view bytes, bool with_partitions);

  Filter keep_;
  std::vector<std::string_view> topics_;
  std::string_view previous_subscription_;
  size_t names_read_ = 0;
};

// An immutable set of topic names that needs only four bytes for each name in addition to its text.
class TopicSet {
 public:
  // `sorted_topics` must be distinct and in ascending order. The names are copied.
  explicit TopicSet(const std::vector<std::string_view>& sorted_topics);

  bool Contains(std::string_view topic) const;
  size_t memory_bytes() const { return text_.size() + ends_.size() * sizeof(uint32_t); }

 private:
  std::string text_;            // All names, concatenated.
  std::vector<uint32_t> ends_;  // The position in `text_` at which each name ends.
};

// Returns whether a ConsumerProtocolAssignment has no partition. A malformed assignment may count as empty.
bool IsEmptyAssignment(std::string_view assignment);

}  // namespace dohle::kafka
