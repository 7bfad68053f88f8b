#include "broker/archive/backup/pack_writer.h"

#include "broker/replica/tiered/tiered_log.h"
#include "lib/base/backoff.h"
#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/base/rule.h"
#include "lib/env/for_each_bounded.h"
#include "lib/env/limited_log.h"
#include "lib/env/memory_file.h"

namespace dohle::archive {
namespace {

constexpr Backoff kPackBackoff{absl::Milliseconds(100), absl::Seconds(10)};
constexpr int kPackAttempts = 3;
// The packs of a snapshot get more attempts, because the whole snapshot is useless if one of its packs is
// missing.
constexpr int kSnapshotPackAttempts = 10;
constexpr size_t kMaxParallelParts = 6;

const std::atomic<bool>* PriorityOf(const PackJob& job) { return job.urgent ? &job.wanted : nullptr; }

void RecordLocalError(PackJob& job, const Status& error) {
  const bool outdated = absl::IsAborted(error) || absl::IsFailedPrecondition(error);
  job.result.failure = outdated ? StaleCause::kUploading : StaleCause::kDamaged;
  if (outdated) return;
  log::LimitedWarning("backup",
                      "Cannot read {} for its backup: {}. If the replica cannot be repaired, elect another "
                      "leader or trim the partition.",
                      ToString(job.partition.name()), Message(error));
}

}  // namespace

// The state of one WriteOwn() call. It splits the job's records into parts, each of which becomes one pack.
// The parts are read in order, and uploaded in parallel.
struct PackWriter::OwnPacks {
  PackJob& job;
  TransferSlots reader{1};
  bool ended = false;
  size_t first_unstored = SIZE_MAX;
};

env::Task<bool> PackWriter::Export(PackJob& job) {
  const auto open = [&](bool may_block) -> Status {
    if (!job.wanted || stop_.stopped()) return absl::AbortedError("the upload is no longer needed");
    DOHLE_ASSIGN_OR_RETURN(job.records,
                           LogExport::Open(job.partition, job.leader_epoch, job.request, may_block));
    return OkStatus();
  };
  // First try to open the records without blocking. This attempt takes no read slot, so a partition whose
  // lane hangs does not delay the others.
  env::LaneGuard in_lane = co_await job.partition.local_log().EnterLane();
  Status opened = open(false);
  in_lane.Leave();
  if (absl::IsUnavailable(opened)) {
    const auto open_blocking = [&](const replica::ReplicaAccess&) { return open(true); };
    opened = co_await other_reads_.Run(job.partition.Inspect(open_blocking), PriorityOf(job));
  }
  if (!opened.ok()) {
    RecordLocalError(job, opened);
    co_return false;
  }
  job.result.high_watermark = job.records.high_watermark();
  if (!job.urgent || options_.IsLarge(job.records.bytes())) co_return true;
  // These records will go into a pack that is shared with other partitions. Load them into the page cache
  // now, so that writing that pack does not wait for this partition's disk.
  for (const storage::SegmentExport& segment : job.records.segments()) {
    const env::FileSlice& slice = segment.records;
    if (slice.length == 0 || slice.file->SeemsCached(slice.position, slice.length)) continue;
    const auto load = [&] { replica::LoadIntoPageCache(slice); };
    co_await other_reads_.Run(replica::OnIoThread(job.partition.local_log().pool(), load), PriorityOf(job));
  }
  co_return true;
}

env::Task<void> PackWriter::ReportDamage(const PackJob& job) {
  if (job.result.failure == StaleCause::kDamaged && !job.partition.local_log().damaged())
    co_await replica::ReportDamagedExport(job.partition);
}

bool PackWriter::Accept(PackJob& job, const StatusOr<Extent>& extent) const {
  if (!extent.ok()) {
    RecordLocalError(job, extent.status());
    return false;
  }
  job.result.sparse =
      !extent->dense && job.request.kind != UploadRequest::Kind::kSnapshot && DOHLE_RULE(backup_only_dense);
  return !job.result.sparse;
}

env::Task<void> PackWriter::WriteOwn(PackJob& job) {
  DOHLE_CHECK(job.result.extents.empty());
  OwnPacks packs{job};
  const size_t parallel = std::min<size_t>(job.records.bytes() / options_.pack_bytes + 1, kMaxParallelParts);
  const auto write = [&](size_t) { return WriteParts(packs); };
  co_await env::ForEachBounded(parallel, parallel, write);
  if (packs.first_unstored == SIZE_MAX) co_return;
  DOHLE_CHECK(packs.first_unstored < job.result.extents.size());
  job.result.extents.resize(packs.first_unstored);
  job.result.sparse = false;
  job.result.failure = StaleCause::kUploadFailed;
}

env::Task<void> PackWriter::WriteParts(OwnPacks& packs) {
  while (!packs.ended) {
    env::Task<uint64_t> write = own_packs_.Run(WritePart(packs), PriorityOf(packs.job));
    if (packs.job.urgent) {
      co_await std::move(write);
      continue;
    }
    const uint64_t bytes = co_await background_packs_.Run(std::move(write));
    if (bytes > 0 && options_.consume_quota) co_await options_.consume_quota(bytes);
  }
}

env::Task<std::optional<size_t>> PackWriter::ReadPart(OwnPacks& packs, env::FileSlice& content) {
  PackJob& job = packs.job;
  if (packs.ended) co_return std::nullopt;
  StatusOr<Extent> extent = absl::AbortedError("the upload is no longer needed");
  if (job.wanted && !stop_.stopped()) {
    const auto read = [&] { return job.records.ReadPart(options_.pack_bytes, content); };
    extent = co_await other_reads_.Run(replica::OnIoThread(job.partition.local_log().pool(), read),
                                       PriorityOf(job));
  }
  const bool accepted = Accept(job, extent);
  packs.ended |= !accepted || job.records.done();
  if (!accepted) co_return std::nullopt;
  extent->upload_time_ms = env_.clock.WallTimeMs();
  job.result.extents.push_back(*extent);
  co_return job.result.extents.size() - 1;
}

env::Task<uint64_t> PackWriter::WritePart(OwnPacks& packs) {
  PackJob& job = packs.job;
  env::FileSlice content;
  const std::optional<size_t> index = co_await packs.reader.Run(ReadPart(packs, content));
  if (!index || content.length == 0) co_return 0;
  const bool persists = job.request.kind == UploadRequest::Kind::kSnapshot && *index > 0;
  const int attempts = persists ? kSnapshotPackAttempts : kPackAttempts;
  const std::optional<PackId> pack = co_await Store(content, job.result.extents[*index].range.crc, attempts);
  if (pack) {
    job.result.extents[*index].range.pack = *pack;
    if (job.stored_packs != nullptr) ++*job.stored_packs;
  } else {
    packs.ended = true;
    packs.first_unstored = std::min(packs.first_unstored, *index);
  }
  co_return content.length;
}

env::Task<bool> PackWriter::WriteShared(const std::vector<PackJob*>& jobs) {
  return shared_packs_.Run(WriteSharedInSlot(jobs), PriorityOf(*jobs.back()));
}

env::Task<bool> PackWriter::WriteSharedInSlot(const std::vector<PackJob*>& jobs) {
  if (stop_.stopped()) co_return false;
  std::string bytes;
  std::vector<StatusOr<Extent>> extents;
  const auto read = [&] {
    uint64_t total = 0;
    for (const PackJob* job : jobs) total += job->records.bytes();
    bytes.reserve(total);
    for (PackJob* job : jobs) {
      const auto position = static_cast<uint32_t>(bytes.size());
      StatusOr<Extent>& extent = extents.emplace_back(job->records.ReadAll(bytes));
      if (extent.ok()) extent->range.position = position;
      if (!extent.ok() || (!extent->dense && DOHLE_RULE(backup_only_dense))) bytes.resize(position);
    }
    return Crc32c(bytes);
  };
  const uint32_t crc = co_await shared_reads_.Run(replica::OnIoThread(env_.blocking_pool, read));
  DOHLE_CHECK(extents.size() == jobs.size());
  const uint64_t size = bytes.size();
  const env::FileSlice content{std::make_shared<env::MemoryFile>(std::move(bytes)), 0, size};
  std::optional<PackId> pack = PackId();
  if (size > 0) pack = co_await Store(content, crc, kPackAttempts);
  for (size_t i = 0; i < jobs.size(); ++i) {
    if (!Accept(*jobs[i], extents[i])) continue;
    if (!pack) {
      jobs[i]->result.failure = StaleCause::kUploadFailed;
      continue;
    }
    Extent& extent = jobs[i]->result.extents.emplace_back(*extents[i]);
    extent.range.pack = *pack;
    extent.upload_time_ms = env_.clock.WallTimeMs();
    extent.shared = true;
  }
  co_return pack.has_value();
}

env::Task<std::optional<PackId>> PackWriter::Store(env::FileSlice content, uint32_t crc, int attempts) {
  DOHLE_CHECK(attempts > 0 && content.length > 0);
  const PackId pack{catalog_.Current()->sequence, env_.random.Next()};
  // The upload reads the segment file a second time. Passing the checksum makes the store reject the upload
  // if the file has changed since its batches were verified.
  const object_store::ObjectContent object{.file = std::move(content), .crc32c = crc};
  for (int failures = 0; !stop_.stopped(); ++failures) {
    const Status created = co_await store_.Create(PackKey(pack), object);
    if (created.ok() || absl::IsAlreadyExists(created)) co_return pack;
    if (absl::IsCancelled(created)) break;
    if (failures + 1 == attempts || absl::IsDataLoss(created)) {
      log::LimitedWarning("backup", "An upload has failed, and a later round will repeat it: {}",
                          Message(created));
      break;
    }
    co_await stop_.SleepFor(kPackBackoff.Delay(failures));
  }
  co_return std::nullopt;
}

}  // namespace dohle::archive
