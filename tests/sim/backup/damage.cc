#include "tests/sim/backup/damage.h"

#include "broker/archive/catalog/stored_objects.h"
#include "broker/archive/history/history.h"
#include "tests/sim/archive.h"

namespace dohle::sim::backups {
namespace {

// This is shorter than the window, so the expiry of the affected points cannot satisfy the check.
constexpr absl::Duration kFindingRecordedWithin = absl::Seconds(4);

struct PackVictim {
  int64_t point = -1;
  archive::PackRange range;
};

env::Task<Status> ChooseVictim(object_store::SimBucket* bucket, Xoshiro* random, PackVictim* victim) {
  const auto store = bucket->NewClient();
  DOHLE_CO_ASSIGN_OR_RETURN(const archive::History history, co_await archive::History::Open(*store, nullptr));
  victim->point = history.points().back().sequence;
  DOHLE_CO_ASSIGN_OR_RETURN(const archive::Catalog catalog, co_await history.Load(victim->point));
  std::vector<archive::PackRange> ranges;
  archive::ForEachRangeInUse(catalog, [&](const archive::PackRange& range) { ranges.push_back(range); });
  victim->range = ranges.at(random->Below(ranges.size()));
  co_return OkStatus();
}

// Succeeds once the verification has ended, and sets `found` if it has listed a damaged object.
env::Task<Status> VerifyThroughCluster(Client* client, int64_t point, bool* found) {
  const backup::Request request{
      .operation = backup::Operation::kVerify, .point = point, .allow_partial = true};
  const StatusOr<backup::Response> response = co_await CallBackup(client, request);
  // The point may have expired, and it cannot be loaded if the pack holds its metadata.
  if (absl::IsOutOfRange(response.status()) || absl::IsDataLoss(response.status())) co_return OkStatus();
  if (!response.ok()) co_return response.status();
  if (!response->verification || !response->verification->done)
    co_return UnavailableError("it is still running");
  *found = true;
  co_return response->verification->error.empty() ? DataLossError("it has missed the damage") : OkStatus();
}

// Checks the points up to that of the victim. With `all_points`, it checks the later ones too, of which one must be
// complete.
env::Task<Status> CheckCompletePoints(object_store::SimBucket* bucket, PackVictim victim, bool all_points) {
  bool needs_later_point = all_points;
  const auto store = bucket->NewClient();
  DOHLE_CO_ASSIGN_OR_RETURN(const archive::History history, co_await archive::History::Open(*store, nullptr));
  for (const archive::PointSummary& point : history.points()) {
    if (!point.complete() || point.sequence <= victim.range.pack.sequence) continue;
    if (!all_points && point.sequence > victim.point) break;
    DOHLE_CO_ASSIGN_OR_RETURN(const archive::Catalog catalog, co_await history.Load(point.sequence));
    bool needs_range = false;
    archive::ForEachRangeInUse(
        catalog, [&](const archive::PackRange& range) { needs_range |= range == victim.range; });
    if (needs_range)
      co_return DataLossError("point {} needs the damaged pack, but counts as complete", point.sequence);
    if (point.sequence > victim.point) needs_later_point = false;
  }
  co_return needs_later_point ? DataLossError("no later point is complete") : OkStatus();
}

bool DamageHitsRange(const DamagedPack& damage, const archive::PackRange& range) {
  return range.bytes > 0 && range.pack == damage.id && range.position < damage.end_byte &&
         damage.first_byte < uint64_t{range.position} + range.bytes;
}

}  // namespace

bool ExplainsOmission(const DamagedPack& damage, const archive::BackupLog& stored,
                      const backup::Omission& omission) {
  Offset next(omission.first_offset);
  if (next < stored.chunks_end) return false;
  for (const archive::Extent& extent : stored.extents) {
    if (extent.base_offset <= next && next < extent.end_offset && DamageHitsRange(damage, extent.range))
      next = extent.end_offset;
  }
  return next.value() >= omission.end_offset;
}

env::Task<Status> CheckCauseOfOmissions(object_store::SimBucket* bucket, DamagedPack damage,
                                        backup::TopicRestore origin, bool lost_group_offsets) {
  const auto store = bucket->NewClient();
  DOHLE_CO_ASSIGN_OR_RETURN(const archive::History history, co_await archive::History::Open(*store, nullptr));
  DOHLE_CO_ASSIGN_OR_RETURN(const archive::Catalog catalog, co_await history.Load(origin.point));
  bool explained = !lost_group_offsets;
  for (const auto& [id, logs] : catalog.backups) {
    if (id != origin.offsets_topic_id && id != origin.share_state_topic_id) continue;
    for (const auto& [index, stored] : logs) {
      for (const archive::Extent& extent : stored->extents)
        explained |= DamageHitsRange(damage, extent.range);
    }
  }
  for (const backup::Omission& omission : origin.omissions) {
    const auto stored = catalog.FindBackup({origin.source_topic_id, PartitionIndex(omission.partition)});
    if (stored == nullptr || !ExplainsOmission(damage, *stored, omission)) explained = false;
  }
  if (explained) co_return OkStatus();
  co_return DataLossError("it has left out offsets that the damage of {} does not affect: {}",
                          archive::PackKey(damage.id), backup::Encode(origin));
}

Status RunPackDamage(Site& site, Faults& faults, Audit& audit) {
  object_store::SimBucket* bucket = site.cluster.bucket();
  Xoshiro& random = site.world.random();
  PackVictim victim;
  DOHLE_RETURN_IF_ERROR(
      site.Await("choosing a pack", [&] { return ChooseVictim(bucket, &random, &victim); }));
  const std::string key = archive::PackKey(victim.range.pack);
  if (!bucket->objects().contains(key)) return DataLossError("point {} lacks {}", victim.point, key);
  const std::string intact = bucket->objects().at(key);
  const size_t position = victim.range.position + random.Below(victim.range.bytes);
  faults.Note(fmt::format("{} {}", key, DamageObject(*bucket, key, position, random)));
  audit.last_damage = DamagedPack{.id = victim.range.pack};
  if (bucket->objects().contains(key)) {
    audit.last_damage->first_byte = position;
    if (bucket->objects().at(key).size() == intact.size()) audit.last_damage->end_byte = position + 1;
  }
  bool found = false;
  if (random.Chance(0.5))
    DOHLE_RETURN_IF_ERROR(site.Await(
        "a verification", [&] { return VerifyThroughCluster(&site.client, victim.point, &found); }));
  if (found) {
    const auto check = [&] { return CheckCompletePoints(bucket, victim, /*all_points=*/false); };
    DOHLE_RETURN_IF_ERROR(site.cluster.Retry(site.client.executor(), check, kFindingRecordedWithin));
  }
  DOHLE_RETURN_IF_ERROR(site.Await("the repair of the backup",
                                   [&] { return CheckCompletePoints(bucket, victim, /*all_points=*/true); }));
  bucket->objects()[key] = intact;
  audit.last_damage->repaired_at = site.world.now();
  return OkStatus();
}

}  // namespace dohle::sim::backups
