#include "broker/archive/rounds/round_messages.h"

#include "broker/archive/journal/field_codec.h"

namespace dohle::archive {

// These overloads are static instead of being in an anonymous namespace, where the codecs' argument-dependent
// lookup would not find them.
static void Fields(auto& codec, MaybeConst<coordinator::ShardProducers> auto& shard) {
  codec(shard.shard, shard.leader_epoch, shard.producers);
}
static void Fields(auto& codec, MaybeConst<LedPartition> auto& led) {
  codec(led.partition, led.leader_epoch);
}
static void Fields(auto& codec, MaybeConst<PartitionProducers> auto& entry) {
  codec(entry.partition, entry.producers);
}
static void Fields(auto& codec, MaybeConst<RestorablePeriod> auto& period) {
  codec(period.first_complete, period.last_complete, period.last);
}
static void Fields(auto& codec, MaybeConst<RetentionDefaults> auto& defaults) {
  codec(defaults.cleanup_delete, defaults.cleanup_compact, defaults.retention_ms, defaults.retention_bytes,
        defaults.delete_retention_ms, defaults.min_compaction_lag_ms, defaults.max_compaction_lag_ms);
}
static void Fields(auto& codec, MaybeConst<RoundCommand> auto& command) {
  codec(command.step, command.cut, command.limit_ms, command.status.problem, command.status.period,
        command.catalog_sequence, command.leadership_digest, command.transactions_unknown);
}
static void Fields(auto& codec, MaybeConst<RoundReport> auto& report) {
  codec(report.broker, report.process, report.step, report.cut, report.failed, report.shards, report.sampled,
        report.changes, report.stale, report.transactions, report.retention);
}

uint64_t Digest(const LedPartition& led) {
  uint64_t hash = metadata::PersistentHash()(led.partition.topic_id);
  for (const int32_t value : {led.partition.index.value(), led.leader_epoch.value()}) {
    // This is the mixing function of SplitMix64. The callers add up the digests of many partitions, and
    // without the mixing, changes of two partitions could cancel out in that sum.
    hash += static_cast<uint32_t>(value);
    hash = (hash ^ (hash >> 30)) * 0xbf58476d1ce4e5b9;
    hash = (hash ^ (hash >> 27)) * 0x94d049bb133111eb;
    hash ^= hash >> 31;
  }
  return hash;
}

std::string Encode(const RoundCommand& command) { return EncodeMessage(command); }
std::string Encode(const RoundReport& report) { return EncodeMessage(report); }

StatusOr<RoundCommand> DecodeRoundCommand(std::string_view bytes) {
  return DecodeMessage<RoundCommand>(bytes);
}

StatusOr<RoundReport> DecodeRoundReport(std::string_view bytes) {
  DOHLE_ASSIGN_OR_RETURN(RoundReport report, DecodeMessage<RoundReport>(bytes));
  // Replace a cause that only a later release knows. It would be stored in the journal, which this release
  // could then no longer read.
  for (StalePartition& stale : report.stale) {
    if (static_cast<size_t>(stale.cause) >= std::size(kStaleCauseNames)) stale.cause = StaleCause::kUploading;
  }
  return report;
}

}  // namespace dohle::archive
