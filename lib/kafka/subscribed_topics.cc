#include "lib/kafka/subscribed_topics.h"

#include <algorithm>

#include "lib/kafka/reader.h"

namespace dohle::kafka {
namespace {

// Both formats start with a version, which is followed by the list of topics in every version.
std::string_view SkipProtocolVersion(std::string_view bytes) {
  return bytes.substr(std::min(bytes.size(), sizeof(int16_t)));
}

}  // namespace

bool SubscriptionParser::AddSubscription(std::string_view metadata) {
  const std::string_view list = SkipProtocolVersion(metadata);
  // The members of a group usually subscribe to the same topics.
  if (!previous_subscription_.empty() && list.starts_with(previous_subscription_)) return true;
  previous_subscription_ = AddList(list, /*with_partitions=*/false);
  return !previous_subscription_.empty();
}

bool SubscriptionParser::AddAssignment(std::string_view assignment) {
  return !AddList(SkipProtocolVersion(assignment), /*with_partitions=*/true).empty();
}

std::string_view SubscriptionParser::AddList(std::string_view bytes, bool with_partitions) {
  Reader reader(bytes);
  const int32_t count = reader.Int32();
  if (count < 0 || static_cast<size_t>(count) > kMaxNames - names_read_) return {};
  for (int32_t i = 0; i < count && reader.ok(); ++i) {
    ++names_read_;
    const std::string_view topic = reader.String(/*flexible=*/false).view();
    bool consumed = true;
    if (with_partitions) {
      const int32_t partitions = reader.Int32();
      consumed = partitions > 0;
      if (consumed) reader.Skip(static_cast<size_t>(partitions) * sizeof(int32_t));
    }
    if (reader.ok() && consumed && (!keep_ || keep_(topic))) topics_.push_back(topic);
  }
  DOHLE_CHECK(names_read_ <= kMaxNames);
  return reader.ok() ? bytes.substr(0, reader.position()) : std::string_view();
}

std::vector<std::string_view> SubscriptionParser::TakeTopics() {
  std::sort(topics_.begin(), topics_.end());
  topics_.erase(std::unique(topics_.begin(), topics_.end()), topics_.end());
  return std::move(topics_);
}

TopicSet::TopicSet(const std::vector<std::string_view>& sorted_topics) {
  DOHLE_CHECK(std::ranges::is_sorted(sorted_topics));
  ends_.reserve(sorted_topics.size());
  for (const std::string_view topic : sorted_topics) {
    text_ += topic;
    ends_.push_back(static_cast<uint32_t>(text_.size()));
  }
  text_.shrink_to_fit();
}

bool TopicSet::Contains(std::string_view topic) const {
  size_t low = 0;
  size_t high = ends_.size();
  while (low < high) {
    const size_t middle = low + (high - low) / 2;
    const size_t begin = middle == 0 ? 0 : ends_[middle - 1];
    const int order = std::string_view(text_).substr(begin, ends_[middle] - begin).compare(topic);
    if (order == 0) return true;
    if (order < 0) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return false;
}

bool IsEmptyAssignment(std::string_view assignment) {
  if (assignment.empty()) return true;
  Reader reader(assignment);
  reader.Int16();
  const int64_t count = reader.ArrayLength(/*flexible=*/false, /*nullable=*/false, sizeof(int16_t));
  for (int64_t i = 0; i < count && reader.ok(); ++i) {
    reader.String(/*flexible=*/false);
    if (reader.Int32() > 0) return false;
  }
  return true;
}

}  // namespace dohle::kafka
