#include "operator/reconcile/controllers/topic/topic_throughput.h"

#include <algorithm>
#include <utility>

namespace dohle::reconcile {
namespace {

// If a broker's previous measurement is older than this time and older than three measurement intervals, its
// traffic since then is not counted, because it would inflate the current rate.
constexpr int64_t kOldestCountedTrafficMs = 60'000;

}  // namespace

void TopicThroughput::Add(int64_t now_ms, const std::vector<kafka::lag::TopicBounds>& topics,
                          const ClusterSample& sample) {
  if (previous_ms_ && now_ms < *previous_ms_) *this = TopicThroughput();  // The clock was set back.
  if (!first_ms_) first_ms_ = now_ms;
  AddRecords(now_ms, topics);
  AddBytes(now_ms, sample);
  const auto append = [&](std::vector<Sample>& samples, const Throughput& total) {
    samples.push_back({now_ms, sample.time, total});
    while (samples.size() > 2 && now_ms - samples[1].time_ms >= kThroughputWindowMs) {
      samples.erase(samples.begin());
    }
  };
  for (auto& [name, topic] : topics_) {
    append(topic.samples, topic.total);
    // If a partition's offsets could not be read, it seems idle, which would lower this rate and raise a
    // later one. Such a measurement is therefore skipped, and the previous rate stays. That lasts for less
    // than one window, because the partition may really be offline.
    const bool briefly_missed =
        topic.complete_ms < now_ms && now_ms - topic.complete_ms < kThroughputWindowMs;
    if (!briefly_missed || topic.record_samples.size() < 2) append(topic.record_samples, topic.total);
  }
  previous_ms_ = now_ms;
  previous_bytes_time_ = sample.time;
}

void TopicThroughput::AddRecords(int64_t now_ms, const std::vector<kafka::lag::TopicBounds>& topics) {
  StringMap<Topic> known = std::exchange(topics_, {});
  for (const kafka::lag::TopicBounds& bounds : topics) {
    Topic& topic = topics_[bounds.topic];
    if (const auto before = known.find(bounds.topic);
        before != known.end() && before->second.id == bounds.id) {
      topic = std::move(before->second);
    } else if (previous_ms_) {
      topic.samples.push_back({*previous_ms_, previous_bytes_time_, {}});
      topic.record_samples = topic.samples;
    }
    topic.id = bounds.id;
    if (!bounds.carried_over) topic.complete_ms = now_ms;
    // A partition that has appeared since the previous measurement started at offset 0.
    std::optional<int64_t> first_end;
    if (previous_ms_) first_end = 0;
    topic.ends.resize(std::max(topic.ends.size(), bounds.partitions.size()), first_end);
    for (size_t i = 0; i < bounds.partitions.size(); ++i) {
      if (!bounds.partitions[i]) continue;
      const int64_t end = bounds.partitions[i]->end;
      topic.total.records_in += static_cast<double>(std::max<int64_t>(end - topic.ends[i].value_or(end), 0));
      topic.ends[i] = end;
    }
  }
}

void TopicThroughput::AddBytes(int64_t now_ms, const ClusterSample& sample) {
  const int64_t oldest_ms =
      now_ms - std::max(kOldestCountedTrafficMs, 3 * (now_ms - previous_ms_.value_or(now_ms)));
  absl::erase_if(brokers_, [&](const auto& entry) { return entry.second.seen_ms < oldest_ms; });
  for (const auto& [host, broker] : sample.brokers) {
    const BrokerPage& page = *broker.page;
    const Broker seen = std::exchange(brokers_[host], {now_ms, broker.page});
    const BrokerPage* previous = seen.page.get();
    const bool same_process = previous != nullptr && previous->IsSameProcess(page);
    // If the broker's process has started recently, its counters began at zero and count in full. If it is
    // older but has not been seen before, its counters only serve as the baseline for the next measurement.
    const bool new_process =
        previous_ms_ && page.start_time_ms + BrokerPage::kStartTimeErrorMs >= std::max(oldest_ms, *first_ms_);
    if (!same_process && !new_process) continue;
    const int64_t since_ms = same_process ? seen.seen_ms : page.start_time_ms;
    for (const auto& [name, counters] : page.topics) {
      const auto topic = topics_.find(name);
      if (topic == topics_.end()) continue;
      const ByteCounts before = same_process ? previous->TopicOrEmpty(name).bytes : ByteCounts();
      const double in = CounterIncrease(before.in, counters.bytes.in);
      const double out = CounterIncrease(before.out, counters.bytes.out);
      topic->second.total.bytes_in += in;
      topic->second.total.bytes_out += out;
      // If this broker was missing from earlier measurements, spread its bytes over them in proportion to the
      // time. Otherwise, a window that begins at one of them would include bytes from before its start.
      for (Sample& missed : topic->second.samples) {
        if (missed.time_ms <= since_ms || missed.time_ms >= now_ms) continue;
        const double part =
            static_cast<double>(missed.time_ms - since_ms) / static_cast<double>(now_ms - since_ms);
        missed.total.bytes_in += part * in;
        missed.total.bytes_out += part * out;
      }
    }
  }
}

std::optional<Throughput> TopicThroughput::Of(std::string_view name) const {
  const auto topic = topics_.find(name);
  if (topic == topics_.end()) return std::nullopt;
  const Sample& first = topic->second.samples.front();
  const Sample& last = topic->second.samples.back();
  const Sample& first_records = topic->second.record_samples.front();
  const Sample& last_records = topic->second.record_samples.back();
  if (last_records.time_ms <= first_records.time_ms || last.bytes_time <= first.bytes_time)
    return std::nullopt;
  const double seconds = static_cast<double>(last_records.time_ms - first_records.time_ms) / 1000;
  const double bytes_seconds = absl::ToDoubleSeconds(last.bytes_time - first.bytes_time);
  return Throughput{(last_records.total.records_in - first_records.total.records_in) / seconds,
                    (last.total.bytes_in - first.total.bytes_in) / bytes_seconds,
                    (last.total.bytes_out - first.total.bytes_out) / bytes_seconds};
}

}  // namespace dohle::reconcile
