#include "operator/reconcile/decide/tiering/uploaded_bytes.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "lib/kafka/settings/config_def.h"
#include "lib/kafka/volume_reserve.h"

namespace dohle::reconcile {
namespace {

constexpr std::string_view kTieredSegmentKey = "dohle.object.storage.segment.bytes";
// Up to this many segments of a healthy tiered partition are normally not known to be uploaded: the active
// segment, one that is being uploaded, and those written since the broker's metrics were read.
constexpr int64_t kTailSegments = 4;

// Returns false while the broker is still loading its catalog of uploaded segments. If the object store is
// failing, the result is true, because the broker then cannot delete more than it reports, and its volume may
// have to grow.
bool KnowsUploadedBytes(const BrokerPage& page) {
  return !page.object_storage_healthy.value_or(false) || page.tiered.remote.has_value();
}

// A broker deletes the local copies of uploaded segments long before its volume is this full. Any that remain
// evidently cannot be deleted, so they do not count as free space.
bool IsAlmostFull(const LogDirInfo& dir) {
  return dir.total_bytes > 0 && dir.free_bytes >= 0 &&
         dir.free_bytes < kafka::VolumeReserveBytes(static_cast<uint64_t>(dir.total_bytes)) * 3 / 2;
}

// Records how many bytes in `dir` are already uploaded. For each tiered partition, `pending` receives the
// number of bytes that are not uploaded yet, keyed by the partition's index in the topology.
void DiscountDirectory(const BrokerPage& page, NodeId broker, LogDirInfo& dir, Topology& topology,
                       std::map<uint32_t, int64_t>& pending) {
  for (const LogDirInfo::Replica& replica : dir.replicas) {
    PartitionInfo& partition = topology.partitions[replica.partition];
    TopicInfo& topic = topology.topics[partition.topic];
    const auto& reported = page.TopicOrEmpty(topic.name).uploaded_local_bytes;
    const auto found = reported.find(partition.index);
    if (found == reported.end()) continue;
    // The broker may have deleted segments since its metrics were read.
    const int64_t uploaded = std::min(found->second, replica.bytes);
    dir.droppable_bytes += uploaded;
    topic.droppable_bytes += uploaded;
    if (Has(partition.adding, broker)) partition.copied_bytes -= uploaded;
    // Prefer the leader's figure, because the leader learns of an upload first. Otherwise use that of an
    // in-sync replica, since any other replica may lack an arbitrary number of bytes.
    if (broker == partition.leader) pending[replica.partition] = replica.bytes - uploaded;
    if (Has(partition.in_sync, broker)) pending.emplace(replica.partition, replica.bytes - uploaded);
  }
}

}  // namespace

TieringReports TieringReportsOf(const api::ClusterSpec& spec, const SampleRef& sample, env::MonotonicTime now,
                                std::span<const PodState> pods) {
  if (!spec.object_storage) return {};
  TieringReports reports{.enabled = true};
  std::string segment_text(kafka::FindBrokerKey(kTieredSegmentKey)->default_value);
  for (const auto& [key, value] : spec.config) {
    if (key == kTieredSegmentKey) segment_text = value;
  }
  if (uint32_t bytes = 0; absl::SimpleAtoi(segment_text, &bytes)) reports.segment_bytes = bytes;
  if (sample == nullptr || now > sample->expires) return reports;
  for (const PodState& pod : pods) {
    const auto found = sample->brokers.find(pod.pod_ip);
    if (pod.ready && found != sample->brokers.end()) reports.pages[pod.id] = found->second.page;
  }
  return reports;
}

void DiscountUploadedBytes(const TieringReports& reports, Topology* topology) {
  if (!reports.enabled) return;
  std::map<uint32_t, int64_t> pending;
  for (BrokerInfo& broker : topology->brokers) {
    const auto page = reports.pages.find(broker.id);
    const bool known = page != reports.pages.end() && KnowsUploadedBytes(*page->second);
    for (LogDirInfo& dir : broker.log_dirs) {
      if (known) DiscountDirectory(*page->second, broker.id, dir, *topology, pending);
      if (IsAlmostFull(dir)) dir.droppable_bytes = 0;
      dir.droppable_unknown = !known && dir.bytes > 0 && !IsAlmostFull(dir);
      broker.droppable_bytes += dir.droppable_bytes;
      topology->droppable_unknown = topology->droppable_unknown || dir.droppable_unknown;
    }
  }
  for (const auto& [index, bytes] : pending) {
    topology->partitions[index].bytes = bytes;
    topology->partitions[index].tail_bytes = std::min(bytes, kTailSegments * reports.segment_bytes);
  }
}

}  // namespace dohle::reconcile
