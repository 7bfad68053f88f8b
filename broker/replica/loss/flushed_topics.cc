#include "broker/replica/loss/flushed_topics.h"

#include <fmt/format.h>

#include <utility>

#include "lib/base/text_list.h"

namespace dohle::replica {
namespace {

constexpr std::string_view kFlushedTopicPrefix = "# flushed ";

}  // namespace

void FlushedTopics::Load(std::string_view text) {
  for (const std::string_view line : NonEmptyParts(text, '\n')) {
    if (line.starts_with(kFlushedTopicPrefix)) flushed_.emplace(line.substr(kFlushedTopicPrefix.size()));
  }
}

std::string FlushedTopics::Format() const {
  std::string text;
  for (const std::string& id : flushed_) text += fmt::format("{}{}\n", kFlushedTopicPrefix, id);
  return text;
}

void FlushedTopics::Update(const PartitionRegistry& partitions, int64_t now_ms, bool may_add) {
  std::map<TopicId, int64_t> seen_ms;
  std::set<TopicId> unflushed;
  const auto has_setting = [](const Partition& partition) { return partition.config()->flush_messages == 1; };
  for (const auto& partition : partitions.Filter(has_setting)) {
    const TopicId id = partition->topic_id();
    const int64_t since_ms = seen_ms[id] = first_seen_ms_.try_emplace(id, now_ms).first->second;
    const LocalLog& local = partition->local_log();
    if (local.unflushed_bytes() > 0 && local.unflushed_since_ms() <= since_ms) unflushed.insert(id);
  }
  std::set<std::string> flushed;
  for (const auto& [id, since_ms] : seen_ms) {
    if (Contains(id) || (may_add && !unflushed.contains(id))) flushed.insert(ToString(id));
  }
  DOHLE_CHECK(may_add || flushed.size() <= flushed_.size());
  first_seen_ms_ = std::move(seen_ms);
  flushed_ = std::move(flushed);
}

}  // namespace dohle::replica
