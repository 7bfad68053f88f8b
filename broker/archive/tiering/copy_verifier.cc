#include "broker/archive/tiering/copy_verifier.h"

#include <algorithm>

#include "broker/archive/chunk/object_check.h"
#include "broker/archive/tiering/chunk_comparison.h"
#include "broker/archive/tiering/partition_worker.h"
#include "broker/replica/log_disposal.h"
#include "broker/storage/files/own_files.h"
#include "lib/base/backoff.h"
#include "lib/base/check.h"
#include "lib/base/rule.h"
#include "lib/env/limited_log.h"

namespace dohle::archive {
namespace {

using storage::UnverifiedCopy;

// An attempt can repeat downloads, and can leave an object that no commit names.
constexpr Backoff kUnverifiedCopyBackoff{absl::Seconds(2), absl::Minutes(10)};

PartitionId PartitionOfCopy(const UnverifiedCopy& copy) { return {copy.topic_id, copy.partition}; }

}  // namespace

env::Task<void> CopyVerifier::VerifyAll() {
  const std::vector<std::string> directories = context_.options.log_directories();
  std::vector<UnverifiedCopy> copies;
  auto list = [&] {
    for (const std::string& directory : directories) {
      auto listed = storage::ListUnverifiedCopies(context_.env.file_system, directory);
      if (listed.ok()) std::ranges::move(*listed, std::back_inserter(copies));
    }
  };
  co_await replica::OnIoThread(context_.env.blocking_pool, list);
  std::erase_if(retries_, [&](const auto& entry) {
    return std::ranges::count(copies, entry.first, &UnverifiedCopy::directory) == 0;
  });
  for (const UnverifiedCopy& copy : copies) {
    Retry& retry = retries_[copy.directory];
    if (context_.stop.stopped() || context_.env.clock.Now() < retry.at) continue;
    Status status;
    if (metadata_.Current()->topics.Find(copy.topic_id) == nullptr) {
      log::LimitedInfo("tiering",
                       "{} expires without a verification, because its topic is deleted or unknown.",
                       copy.directory);
      status = co_await Remove(env::JoinPath(copy.directory, storage::kUnverifiedFile));
    } else if (context_.accepts_uploads) {
      status = co_await Verify(copy);
    }
    if (status.ok() || context_.stop.stopped()) continue;
    retry.at = context_.env.clock.Now() + kUnverifiedCopyBackoff.Delay(retry.failures++);
    log::LimitedWarning("tiering", "Keeping {}, which may have the last copy of records: {}", copy.directory,
                        Message(status));
  }
}

env::Task<Status> CopyVerifier::Verify(const UnverifiedCopy& copy) {
  const StatusOr<std::shared_ptr<const Catalog>> catalog = co_await context_.catalog.Refresh();
  if (!catalog.ok()) co_return catalog.status();
  // The archive was cleared or truncated, so there is nothing to verify. The directory expires like any other.
  if (FindOrEmpty(catalog->get(), PartitionOfCopy(copy))->end_offset() < copy.uploaded_end)
    co_return co_await Remove(env::JoinPath(copy.directory, storage::kUnverifiedFile));
  Status result;
  bool keeps_segments = false;
  for (const UnverifiedCopy::Part& segment : copy.segments) {
    Status status;
    if (DOHLE_RULE(verify_before_move)) status = co_await VerifySegment(copy, segment);
    // Only current metadata can show that the replicas still have the records that the archive lacks.
    if (segment.end_offset > copy.uploaded_end && context_.options.may_be_outdated())
      status.Update(UnavailableError("the metadata of this broker may be outdated"));
    const bool keep = co_await MayBeLastCopy(copy, segment);
    keeps_segments |= keep;
    if (status.ok() && !keep) status = co_await Remove(copy.PathOf(segment));
    result.Update(status);
    // One unusable chunk must not prevent the repair of the later ones, but a failing store ends the attempt.
    if (!status.ok() && !IndicatesUnusableObject(status)) break;
  }
  if (!result.ok()) co_return result;
  if (keeps_segments) {
    // LogDisposal protects the directory from now on.
    log::LimitedWarning("tiering",
                        "Keeping the records in {} that may not be uploaded, because their partition has no "
                        "leader or has lost records.",
                        copy.directory);
    co_return co_await Remove(env::JoinPath(copy.directory, storage::kUnverifiedFile));
  }
  log::LimitedInfo("tiering", "Removing {}, because the objects of its records are intact.", copy.directory);
  co_return co_await Remove(copy.directory, /*is_directory=*/true);
}

env::Task<Status> CopyVerifier::VerifySegment(const UnverifiedCopy& copy,
                                              const UnverifiedCopy::Part& segment) {
  const PartitionId id = PartitionOfCopy(copy);
  for (Offset next = std::max(segment.base_offset, copy.first_offset);;) {
    const std::shared_ptr<const Catalog> catalog = context_.catalog.Current();
    const auto archived = FindOrEmpty(catalog.get(), id);
    if (!context_.accepts_uploads || archived->end_offset() < copy.uploaded_end)
      co_return absl::AbortedError("the archive has changed");
    next = std::max(next, archived->start_offset);
    const Chunk* chunk = next < segment.end_offset ? archived->Find(next) : nullptr;
    if (chunk == nullptr) co_return OkStatus();
    if (catalog->IsUnusable(*chunk)) {
      DOHLE_CO_RETURN_IF_ERROR(co_await Replace(copy, *archived, *chunk));
      continue;
    }
    const Offset end = std::min({chunk->end_offset, segment.end_offset, copy.stable_end});
    std::vector<storage::SegmentExport> ours;
    auto open = [&]() -> Status {
      if (next >= end) return OkStatus();
      auto exported = storage::ExportUnverified(context_.env.file_system, copy, segment, next, end);
      if (exported.ok()) ours.push_back(*std::move(exported));
      return absl::IsDataLoss(exported.status()) ? OkStatus() : exported.status();
    };
    const Status opened = co_await replica::OnIoThread(context_.env.blocking_pool, open);
    if (!opened.ok()) co_return opened;
    const StatusOr<ChunkComparison> compared =
        co_await CompareWithSegments(context_, id, *chunk, std::move(ours), end);
    if (!compared.ok()) co_return compared.status();
    if (compared->differs_at)
      co_return DataLossError("the archive has other records at offset {}", compared->differs_at->value());
    DOHLE_CHECK(chunk->end_offset > next);
    next = chunk->end_offset;
  }
}

env::Task<bool> CopyVerifier::MayBeLastCopy(const UnverifiedCopy& copy, const UnverifiedCopy::Part& segment) {
  if (segment.end_offset <= copy.uploaded_end) co_return false;
  const metadata::ImagePtr image = metadata_.Current();
  auto check = [&] { return replica::MayBeLastCopy(context_.env.file_system, *image, copy.directory); };
  co_return co_await replica::OnIoThread(context_.env.blocking_pool, check);
}

env::Task<Status> CopyVerifier::Replace(const UnverifiedCopy& copy, const ArchivedLog& archived,
                                        const Chunk& unusable) {
  const PartitionId id = PartitionOfCopy(copy);
  const Offset end = unusable.end_offset;
  const auto segment = std::ranges::lower_bound(copy.segments, end, {}, &UnverifiedCopy::Part::end_offset);
  if (segment == copy.segments.end() || std::max(segment->base_offset, copy.first_offset) >= end)
    co_return DataLossError("it has only a part of the unusable object {}", ChunkKey(id, unusable));
  const Offset from =
      std::max({unusable.base_offset, archived.start_offset, segment->base_offset, copy.first_offset});
  DOHLE_CHECK(from < end);
  auto prepare = [&]() -> StatusOr<PreparedChunk> {
    DOHLE_ASSIGN_OR_RETURN(storage::SegmentExport exported,
                           storage::ExportUnverified(context_.env.file_system, copy, *segment, from, end));
    // Batches with the leader epochs of the archive are the archived ones (KIP-101).
    exported.epochs = storage::EpochsBetween(archived.epochs, from, end);
    return PrepareChunk(id, exported);
  };
  StatusOr<PreparedChunk> prepared = co_await replica::OnIoThread(context_.env.blocking_pool, prepare);
  if (!prepared.ok()) co_return prepared.status();
  Chunk& chunk = prepared->chunk;
  chunk.sequence = context_.catalog.Current()->sequence;
  chunk.nonce = context_.env.random.Next();
  chunk.upload_time_ms = context_.env.clock.WallTimeMs();
  const std::string key = ChunkKey(id, chunk);
  const Status created = co_await context_.store.Create(key, std::move(prepared->content));
  if (!created.ok() && !absl::IsAlreadyExists(created)) co_return created;
  const LogChange change{.partition = id, .append = chunk, .replaces = unusable.nonce};
  DOHLE_CO_RETURN_IF_ERROR(co_await context_.catalog.Commit(change));
  log::LimitedInfo("tiering",
                   "Uploaded the offsets {} to {} again from {}, because their object was unusable.",
                   from.value(), end.value() - 1, copy.directory);
  co_return OkStatus();
}

env::Task<Status> CopyVerifier::Remove(std::string path, bool is_directory) {
  env::FileSystem& files = context_.env.file_system;
  auto remove = [&] { return is_directory ? storage::RemoveOwnFiles(files, path) : files.Remove(path); };
  co_return co_await replica::OnIoThread(context_.env.blocking_pool, remove);
}

}  // namespace dohle::archive
