// Keeps a TopicRecord for each Topic of one Kafka cluster, and selects the Topics that a pass examines. It
// also notices Topics that have disappeared, and records the event TopicRetained for them. The class is not
// thread-safe.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/node_hash_map.h"
#include "operator/reconcile/common/event_sink.h"
#include "operator/reconcile/controllers/topic/topic_pass.h"

namespace dohle::reconcile {

class TopicTracker {
 public:
  // `clock` and `events` must outlive the tracker.
  TopicTracker(const env::Clock& clock, EventSink& events) : clock_(clock), events_(events) {}

  // Starts a pass and returns its candidates, the oldest first. These are the Topics that are due. It sorts
  // `inputs.topics` and removes stale copies of deleted Topics from it. The candidates point into `inputs`,
  // and their records stay valid until the next call.
  //
  // For a full resync, set `slice` to a number of Topics. The Topics without pending work are then candidates
  // too. In addition, up to `slice` candidates are marked as `in_slice`, so that their configuration and
  // measurements are refreshed. Successive resyncs rotate through all Topics.
  std::vector<TopicCandidate> SelectCandidates(TopicInputs& inputs, std::optional<size_t> slice);
  // Moves the slice on by `topics`. Call it after a full resync.
  void AdvanceSlice(size_t topics) { slice_begin_ += topics; }

  // Returns the earliest time at which a Topic is due, or MonotonicTime::Max() if all are settled.
  env::MonotonicTime NextDue() const;
  // Returns true if the tracker remembers nothing.
  bool empty() const { return entries_.empty() && deleted_uids_.empty(); }

 private:
  struct Entry {
    std::string uid;
    TopicRecord record;
    uint64_t seen_in_pass = 0;
    std::optional<env::MonotonicTime> vanished_at;
  };

  Entry& EntryOf(const TopicResource& resource);
  void ForgetVanished(bool cluster_ready);
  void ReportRetained(const k8s::ObjectName& name, Entry& entry);

  const env::Clock& clock_;
  EventSink& events_;
  absl::node_hash_map<k8s::ObjectName, Entry> entries_;
  // The UIDs of deleted Topics, each with the time at which its entry expires.
  absl::flat_hash_map<std::string, env::MonotonicTime> deleted_uids_;
  size_t slice_begin_ = 0;
  uint64_t pass_number_ = 0;
};

}  // namespace dohle::reconcile
