#include "tests/bench/load/bare_leader.h"

#include <algorithm>
#include <utility>

namespace dohle::bench {

BareLeader::BareLeader(const BareLayout& layout, Respond respond)
    : topic_(layout.topic),
      follower_count_(layout.ports.size() - 1),
      respond_(std::move(respond)),
      partitions_(static_cast<size_t>(layout.partitions)) {}

std::string_view BareLeader::Append(Requester producer, int32_t partition, std::string_view batch) {
  int64_t& end_offset = partitions_.at(static_cast<size_t>(partition)).end_offset;
  const int64_t base_offset = end_offset;
  end_offset += Reader(batch.substr(kRecordCountAt)).I32();
  uncommitted_.push_back({producer, partition, base_offset, end_offset, std::string(batch)});
  PutI64(uncommitted_.back().bytes, 0, base_offset);
  return uncommitted_.back().bytes;
}

void BareLeader::OnFollowerFetch(Requester follower) {
  Follower& state = followers_[follower.connection];
  state.confirmed = state.sent;
  state.waiting = follower;
}

void BareLeader::OnConsumerFetch(Requester consumer, Reader& request, int64_t now_ns) {
  consumer_ = consumer;
  request.I32();
  consumer_deadline_ns_ = now_ns + int64_t{request.I32()} * 1'000'000;
  request.Bytes(13);  // Skip the two limits, the isolation level and the number of topics.
  request.String();
  consumer_partitions_.clear();
  for (int32_t count = request.I32(); count > 0 && request.ok(); --count) {
    consumer_partitions_.push_back(request.I32());
    request.Bytes(12);  // The consumer never seeks, so its offset is always that of the first unread batch.
  }
}

void BareLeader::RespondToWaiting(int64_t now_ns) {
  Commit();
  for (auto& [connection, follower] : followers_) RespondToFollower(follower);
  if (consumer_) RespondToConsumer(now_ns);
}

void BareLeader::Commit() {
  if (followers_.size() < follower_count_) return;
  uint64_t replicated = committed_ + uncommitted_.size();
  for (const auto& [connection, follower] : followers_) replicated = std::min(replicated, follower.confirmed);
  for (; committed_ < replicated; ++committed_) {
    const Batch& batch = uncommitted_.front();
    Partition& partition = partitions_[static_cast<size_t>(batch.partition)];
    partition.high_watermark = batch.end_offset;
    partition.unread += batch.bytes;
    Writer w;
    w.I32(1);
    w.String(topic_);
    w.I32(1);
    w.I32(batch.partition);
    w.I16(0);
    w.I64(batch.base_offset);
    w.I64(-1);
    w.I32(0);
    respond_(batch.producer, w.Take());
    uncommitted_.pop_front();
  }
}

void BareLeader::RespondToFollower(Follower& follower) {
  const uint64_t appended = committed_ + uncommitted_.size();
  if (!follower.waiting || follower.sent == appended) return;
  Writer w;
  for (; follower.sent < appended; ++follower.sent) {
    const Batch& batch = uncommitted_[follower.sent - committed_];
    w.I32(batch.partition);
    w.SizedBytes(batch.bytes);
  }
  respond_(*std::exchange(follower.waiting, std::nullopt), w.Take());
}

void BareLeader::RespondToConsumer(int64_t now_ns) {
  const auto is_empty = [this](int32_t index) {
    return partitions_.at(static_cast<size_t>(index)).unread.empty();
  };
  if (now_ns < consumer_deadline_ns_ && std::ranges::all_of(consumer_partitions_, is_empty)) return;
  Writer w;
  w.I32(0);
  w.I32(1);
  w.String(topic_);
  w.I32(static_cast<int32_t>(consumer_partitions_.size()));
  for (const int32_t index : consumer_partitions_) {
    Partition& partition = partitions_.at(static_cast<size_t>(index));
    w.I32(index);
    w.I16(0);
    w.I64(partition.high_watermark);
    w.I64(partition.high_watermark);
    w.I32(0);  // There are no aborted transactions.
    w.SizedBytes(partition.unread);
    partition.unread.clear();
  }
  respond_(*std::exchange(consumer_, std::nullopt), w.Take());
}

}  // namespace dohle::bench
