#include "broker/archive/journal/takeover.h"

#include <utility>

#include "broker/archive/catalog/backup_change.h"
#include "broker/archive/catalog/log_change.h"

namespace dohle::archive {

bool Takeover::MustWait(const metadata::MetadataImage& image) const {
  // Wait for the bootstrap records of a new cluster. Until they exist, it is unknown whether the cluster is
  // being restored.
  if (image.features.metadata_version() <= 0) return true;
  const RestoreDemands demands = options_.restore_demands(image);
  return demands.metadata_incomplete && !demands.reset;
}

// Returns the reset of the catalog that a cluster restore still has to perform, if any. A cluster resets the
// catalog at most once. Otherwise it could take the archive back from another cluster that was restored
// later.
std::optional<ResetRequest> Takeover::DueReset(const JournalState& state,
                                               const metadata::MetadataImage& image) const {
  const std::optional<ResetRequest> request = options_.restore_demands(image).reset;
  if (!request || request->archive_id != state.last.archive_id || !AnchoredArchiveId(image).empty())
    return std::nullopt;
  for (const CatalogReset& reset : state.window.resets) {
    if (reset.cluster_id == options_.cluster_id) return std::nullopt;
  }
  return request;
}

env::Task<StatusOr<LoadedJournal>> Takeover::Load(std::shared_ptr<const metadata::MetadataImage> image) {
  JournalState known = std::exchange(known_, {});
  DOHLE_CO_ASSIGN_OR_RETURN(LoadedJournal loaded,
                            co_await SalvageJournal(store_, &env_.blocking_pool, std::move(known)));
  DOHLE_CO_RETURN_IF_ERROR(loaded.damage);
  const std::optional<ResetRequest> request = DueReset(loaded.state, *image);
  if (!request) co_return loaded;
  known_ = loaded.state;
  DOHLE_CO_RETURN_IF_ERROR(CheckReset(loaded.state, *request));
  if (source_.last.sequence != request->point) {
    DOHLE_CO_ASSIGN_OR_RETURN(LoadedJournal source,
                              co_await LoadJournalAt(store_, &env_.blocking_pool, request->point));
    DOHLE_CO_RETURN_IF_ERROR(source.damage);
    source_ = std::move(source.state);
  }
  co_return loaded;
}

StatusOr<JournalCommit> Takeover::Plan(const JournalState& state, ControllerTerm term,
                                       const metadata::MetadataImage& image) const {
  const std::optional<ResetRequest> request = DueReset(state, image);
  if (MustWait(image) || (request && request->point != source_.last.sequence))
    return UnavailableError("The cluster's metadata is still being restored.");
  if (request) {
    return PlanReset(
        source_, {state.last.sequence + 1, request->point, request->requested_time_ms, options_.cluster_id});
  }
  return PlanTakeover(state, options_, term, image);
}

env::Task<Status> CheckNoNewerObjects(object_store::ObjectStore& store, int64_t last) {
  if (last >= 0) {
    const StatusOr<JournalObject> commit = co_await ReadEitherCopy(store, kCommitPrefix, last);
    if (commit.ok() || absl::IsUnauthenticated(commit.status())) co_return OkStatus();
    if (!absl::IsDataLoss(commit.status())) co_return commit.status();
  }
  co_return co_await SearchNewerObjects(store, last);
}

env::Task<Status> SearchNewerObjects(object_store::ObjectStore& store, int64_t last) {
  static constexpr std::string_view kPrefixes[] = {kChunkPrefix, kPackPrefix};
  for (const std::string_view prefix : kPrefixes) {
    object_store::ObjectPage page;
    do {
      DOHLE_CO_ASSIGN_OR_RETURN(page, co_await store.List(std::string(prefix), page.next_token));
      if (last < 0 && !page.objects.empty())
        co_return DataLossError(
            "The prefix has records, but no journal. Restore the journal, or use an empty prefix.");
      for (const object_store::ObjectInfo& object : page.objects) {
        const std::optional<ChunkName> chunk = ParseChunkKey(object.key);
        if ((chunk ? chunk->sequence : ParsePackKey(object.key).value_or(PackId()).sequence) > last)
          co_return NewerObjectError(object.key);
      }
    } while (!page.next_token.empty());
  }
  co_return OkStatus();
}

}  // namespace dohle::archive
