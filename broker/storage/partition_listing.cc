#include "broker/storage/partition_listing.h"

#include "broker/storage/files/checkpoint_file.h"
#include "broker/storage/files/compaction_state.h"
#include "broker/storage/files/damage.h"
#include "broker/storage/files/own_files.h"
#include "broker/storage/lost_segments.h"
#include "broker/storage/old_messages.h"
#include "broker/storage/tiered/remote_prefix.h"
#include "lib/base/log.h"

namespace dohle::storage {
namespace {

StatusOr<PartitionListing> ListFiles(const PartitionDirectory& directory) {
  DOHLE_ASSIGN_OR_RETURN(const auto entries, directory.file_system().List(directory.path()));
  PartitionListing listing;
  for (const env::DirectoryEntry& entry : entries) {
    if (!IsOwnFileName(entry.name)) continue;
    listing.has_damage_checkpoint |= entry.name == kDamageCheckpointFile;
    listing.has_compaction_state |= entry.name == kCompactionStateFile;
    listing.has_remote_prefix_file |= entry.name == kRemotePrefixFile;
    if (entry.name.starts_with(kFirstSegmentMarkerPrefix)) {
      std::string_view number = std::string_view(entry.name).substr(kFirstSegmentMarkerPrefix.size());
      const bool tiered = number.ends_with(kTieredMarkerSuffix);
      if (tiered) number.remove_suffix(kTieredMarkerSuffix.size());
      const Offset marked(ParseNumber<int64_t>(number).value_or(0));
      if (marked >= listing.first_segment_marker.base_offset) listing.first_segment_marker = {marked, tiered};
      listing.has_remote_prefix_file |= tiered;
    }
    if (const auto parts = ParseSegmentFileName(entry.name))
      listing.files.push_back(
          {entry.name, parts->base_offset, std::string(parts->suffix), entry.is_directory});
  }
  return listing;
}

// Removes the *.deleted and *.cleaned files, and the *.swap files of an unfinished segment split
// (KAFKA-6264).
Status RemoveTemporaryFiles(const PartitionDirectory& directory, std::vector<ListedFile>& files) {
  Offset first_cleaned(INT64_MAX);
  for (const ListedFile& file : files) {
    // A repair never removes a segment, so its files do not affect the swap files next to them.
    if (file.suffix.ends_with(kCleanedSuffix) && !file.name.ends_with(kRepairSuffix))
      first_cleaned = std::min(first_cleaned, file.base_offset);
  }
  const auto is_temporary = [first_cleaned](const ListedFile& file) {
    if (file.suffix.ends_with(kSwapSuffix)) return file.base_offset >= first_cleaned;
    if (file.suffix.ends_with(kDeletedSuffix)) return !file.suffix.ends_with(".checkpoint.deleted");
    return file.suffix.ends_with(kCleanedSuffix);
  };
  for (const ListedFile& file : files) {
    if (is_temporary(file))
      DOHLE_RETURN_IF_ERROR(directory.file_system().Remove(directory.PathOf(file.name)));
  }
  std::erase_if(files, is_temporary);
  return OkStatus();
}

// Completes a compaction that has already created its *.swap files. It removes the segments that they
// replace, and renames them to their final names.
Status FinishSwaps(const PartitionDirectory& directory, const std::vector<ListedFile>& files) {
  Offset first(INT64_MAX);
  Offset end(INT64_MIN);
  for (const ListedFile& file : files) {
    if (file.suffix != ".log.swap") continue;
    DOHLE_ASSIGN_OR_RETURN(const auto swapped,
                           Segment::Open(directory.PlaceOf(file.base_offset, kSwapSuffix), /*created_ms=*/0));
    if (IndicatesDamage(swapped->ReadNextOffset().status())) {
      DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> bytes, swapped->FileToRead());
      DOHLE_RETURN_IF_ERROR(CheckNoOldMessages(*bytes, swapped->place(), 0, swapped->size()));
    }
    // The loader finds the damage of the installed segment, so it must not prevent the installation.
    DOHLE_ASSIGN_OR_RETURN(const Offset next, ScanNextOffset(*swapped));
    first = std::min(first, file.base_offset);
    end = std::max(end, next);
  }
  for (const ListedFile& file : files) {
    if (file.suffix.ends_with(kSwapSuffix) || file.suffix.ends_with(".checkpoint")) continue;
    if (file.base_offset >= first && file.base_offset < end)
      DOHLE_RETURN_IF_ERROR(directory.file_system().Remove(directory.PathOf(file.name)));
  }
  for (const ListedFile& file : files) {
    if (!file.suffix.ends_with(kSwapSuffix)) continue;
    const std::string path = directory.PathOf(file.name);
    log::Info("storage", "Finishing the interrupted compaction that left {} behind.", path);
    DOHLE_RETURN_IF_ERROR(
        directory.file_system().Rename(path, path.substr(0, path.size() - kSwapSuffix.size())));
  }
  return OkStatus();
}

}  // namespace

std::set<Offset> PartitionListing::OffsetsOf(std::string_view suffix) const {
  std::set<Offset> offsets;
  for (const ListedFile& file : files) {
    if (file.suffix == suffix && !file.is_directory) offsets.insert(file.base_offset);
  }
  return offsets;
}

StatusOr<PartitionListing> CleanUpAndList(const PartitionDirectory& directory) {
  DOHLE_ASSIGN_OR_RETURN(PartitionListing listing, ListFiles(directory));
  DOHLE_RETURN_IF_ERROR(RemoveTemporaryFiles(directory, listing.files));
  const auto is_swap = [](const ListedFile& file) { return file.suffix.ends_with(kSwapSuffix); };
  if (std::ranges::none_of(listing.files, is_swap)) return listing;
  DOHLE_RETURN_IF_ERROR(FinishSwaps(directory, listing.files));
  DOHLE_ASSIGN_OR_RETURN(listing, ListFiles(directory));
  listing.compaction_completed = true;
  return listing;
}

}  // namespace dohle::storage
