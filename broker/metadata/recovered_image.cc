#include "broker/metadata/recovered_image.h"

#include <algorithm>

#include "broker/storage/producers/producer_state.h"
#include "lib/kafka/link_properties.h"

namespace dohle::metadata {
namespace {

constexpr int64_t kSkippedEpochs = 100'000;
constexpr int64_t kSkippedProducerIds = 1'000'000'000;
// A broker's epoch is the offset of its registration. A recovery assigns epochs this far below the first offset of
// its generation, where no record exists. That records the lost brokers without a field that Apache Kafka lacks.
constexpr int64_t kPresentBrokerDistance = 1;
constexpr int64_t kLostBrokerDistance = 2;

// It is more than 1 if the survivor has also missed earlier recoveries.
int64_t SkippedGenerations(const recovery::Request& request) {
  return request.generation - recovery::GenerationOf(request.end_offset);
}

int32_t SkipEpochs(int32_t epoch, int64_t per_generation, const recovery::Request& request) {
  // Half of the remaining epochs are always left for later elections.
  const int64_t room = (int64_t{INT32_MAX} - epoch) / 2;
  return static_cast<int32_t>(epoch + std::min(per_generation * SkippedGenerations(request), room));
}

PartitionRegistration RecoveredPartition(PartitionRegistration partition, const recovery::Request& request,
                                         bool elr_enabled, bool mirror) {
  Replicas last_complete;
  for (const NodeId id : partition.replicas) {
    const bool complete = partition.InIsr(id) || absl::c_linear_search(partition.elr, id) ||
                          absl::c_linear_search(partition.last_known_elr, id);
    if (complete && request.intact.contains(id.value())) last_complete.push_back(id);
  }
  partition.leader = kNoNode;
  // The survivor may have missed a promotion, which raises the leader epochs by the gap.
  partition.leader_epoch = LeaderEpoch(SkipEpochs(
      partition.leader_epoch.value(), kSkippedEpochs + (mirror ? storage::kRestoreEpochGap : 0), request));
  partition.partition_epoch = PartitionEpoch(SkipLostEpochs(partition.partition_epoch.value(), request));
  partition.elr.clear();
  partition.isr.clear();
  (elr_enabled ? partition.last_known_elr : partition.isr) = last_complete;
  if (!elr_enabled) partition.leader_recovery_state = LeaderRecoveryState::kRecovering;
  return partition;
}

}  // namespace

int32_t SkipLostEpochs(int32_t epoch, const recovery::Request& request) {
  return SkipEpochs(epoch, kSkippedEpochs, request);
}

MetadataImage RecoveredImage(const MetadataImage& survived, const recovery::Request& request) {
  MetadataImage image = survived;
  for (const auto& [id, before] : survived.cluster.brokers) {
    const bool present = request.intact.contains(id.value()) || request.emptied.contains(id.value());
    BrokerRegistration& broker = *image.cluster.brokers.FindMutable(id);
    broker.epoch = BrokerEpoch(request.generation * recovery::kGenerationOffsets -
                               (present ? kPresentBrokerDistance : kLostBrokerDistance));
    broker.incarnation_id = Uuid();
    broker.fenced = true;
    broker.in_controlled_shutdown = false;
  }
  for (const auto& [id, topic] : survived.topics.by_id) {
    TopicImage& recovered = *image.topics.by_id.FindMutable(id);
    const bool mirror = survived.configs.Topic(topic.name).contains(kafka::kLinkSourceProperty);
    for (const auto& [index, partition] : topic.partitions)
      recovered.partitions.Set(
          index, RecoveredPartition(partition, request, survived.features.elr_enabled(), mirror));
  }
  const int64_t skipped = kSkippedProducerIds * SkippedGenerations(request);
  image.next_producer_id =
      ProducerId(std::min(survived.next_producer_id.value(), INT64_MAX - skipped) + skipped);
  image.producer_ids_allocated = true;
  return image;
}

bool SpansRecovery(LeaderEpoch earlier, LeaderEpoch later) {
  return earlier != kNoLeaderEpoch && int64_t{later.value()} - earlier.value() >= kSkippedEpochs / 2;
}

bool FollowsLostPromotion(LeaderEpoch of_batch, LeaderEpoch current) {
  // The recovery has left a whole gap behind the batches that the link has copied.
  return SpansRecovery(of_batch, current) && !storage::IsRestoreBoundary(of_batch, current);
}

bool IsPresumedLost(const BrokerRegistration& broker) {
  return broker.epoch.value() % recovery::kGenerationOffsets ==
         recovery::kGenerationOffsets - kLostBrokerDistance;
}

}  // namespace dohle::metadata
