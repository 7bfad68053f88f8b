#include "broker/metadata/quorum/log_repair.h"

#include <vector>

#include "broker/metadata/format.h"
#include "broker/metadata/quorum/log_inspection.h"
#include "broker/metadata/quorum/metadata_store.h"
#include "broker/storage/files/own_files.h"
#include "lib/base/check.h"
#include "lib/base/log.h"

namespace dohle::metadata {
namespace {

constexpr std::string_view kRepairFile = "repair-in-progress";
constexpr std::string_view kDamagedDirectory = "damaged";

}  // namespace

LogRepair::LogRepair(const MetadataLogOptions& options, ProgressFile& progress)
    : options_(options),
      progress_(progress),
      directory_(env::JoinPath(options.log_dir, kMetadataLogDirectory)) {}

std::string LogRepair::PathOf(std::string_view name) const { return env::JoinPath(directory_, name); }

Status LogRepair::CheckAndPrepare() {
  DOHLE_CHECK(!abstains_);
  env::FileSystem& file_system = *options_.file_system;
  DOHLE_ASSIGN_OR_RETURN(recorded_, progress_.Load());
  abstains_ = recorded_ && recorded_->abstains;
  // An interrupted repair starts again, because the interruption may have left some of the old files.
  if (!file_system.Exists(PathOf(kRepairFile))) {
    const auto synced = recorded_ ? std::optional(recorded_->log.synced) : std::nullopt;
    DOHLE_ASSIGN_OR_RETURN(LogInspection found, InspectLog(file_system, directory_, synced));
    if (!recorded_ && found.suspicion.empty()) found.suspicion = FindElectionDamage();
    if (found.damage.empty() && CanFetchAgain()) found.damage = found.suspicion;
    if (found.damage.empty())
      return options_.is_controller && found.empty && !recorded_ ? Abstain() : OkStatus();
    DOHLE_RETURN_IF_ERROR(BeginRepair(found.damage));
  }
  damaged_ = true;
  DOHLE_RETURN_IF_ERROR(Abstain());
  return MoveFilesToDamagedDirectory();
}

std::string LogRepair::FindElectionDamage() const {
  const std::string path = PathOf("quorum-state");
  const StatusOr<std::string> content = options_.file_system->ReadFileToString(path);
  if (!content.ok() || raft::ParseQuorumState(*content).ok()) return "";
  return fmt::format("{} is damaged, and {} has no copy of it", path, progress_.path());
}

bool LogRepair::CanFetchAgain() const {
  const size_t static_voters = options_.static_voters.voters.size();
  const size_t configured = static_voters > 0 ? static_voters : options_.bootstrap_servers.size();
  if (options_.transport == nullptr || configured == 0) return false;
  if (!options_.is_controller || abstains_) return true;
  if (recorded_ && recorded_->log.voters > 0) return recorded_->log.other_voters > recorded_->log.voters / 2;
  return configured - 1 > configured / 2;
}

Status LogRepair::BeginRepair(const std::string& damage) {
  if (!CanFetchAgain()) {
    return DataLossError(
        "{}. This node cannot fetch the metadata again, because it does not know of enough other voters to "
        "elect a leader without it. Replace {} with a backup or with a copy from a stopped node that is up "
        "to date, and delete {}. If there is no such copy and the damage is in a .log file, deleting only "
        "the latter file lets the node start and loses all metadata changes after the damage",
        damage, directory_, progress_.path());
  }
  log::Error(kLogModule, "{}. Moving the metadata log to {} and fetching it again from the quorum.", damage,
             PathOf(kDamagedDirectory));
  env::FileSystem& file_system = *options_.file_system;
  DOHLE_RETURN_IF_ERROR(CreateDirectoryDurably(file_system, directory_));
  // The files of an earlier repair are obsolete only if that repair has finished.
  if (!abstains_) DOHLE_RETURN_IF_ERROR(storage::RemoveOwnFiles(file_system, PathOf(kDamagedDirectory)));
  return file_system.WriteFileAtomically(PathOf(kRepairFile), damage);
}

Status LogRepair::Abstain() {
  abstains_ = true;
  return progress_.Update([this](QuorumProgress& progress) {
    progress.log = {};
    progress.abstains = true;
    recorded_ = progress;
  });
}

Status LogRepair::MoveFilesToDamagedDirectory() {
  env::FileSystem& file_system = *options_.file_system;
  const std::string damaged = PathOf(kDamagedDirectory);
  DOHLE_RETURN_IF_ERROR(file_system.CreateDirectories(damaged));
  DOHLE_ASSIGN_OR_RETURN(const std::vector<env::DirectoryEntry> entries, file_system.List(directory_));
  for (const env::DirectoryEntry& entry : entries) {
    // The node must remember its epoch and its vote.
    if (entry.is_directory || entry.name == "quorum-state" || !storage::IsOwnFileName(entry.name)) continue;
    const std::string target = env::JoinPath(damaged, entry.name);
    // If the target exists, it is the original, and this file comes from an interrupted repair.
    DOHLE_RETURN_IF_ERROR(file_system.Exists(target) ? file_system.Remove(PathOf(entry.name))
                                                     : file_system.Rename(PathOf(entry.name), target));
  }
  DOHLE_RETURN_IF_ERROR(file_system.SyncDirectory(damaged));
  return file_system.SyncDirectory(directory_);
}

Status LogRepair::Finish() {
  DOHLE_CHECK(abstains_);
  if (damaged_) {
    DOHLE_RETURN_IF_ERROR(options_.file_system->Remove(PathOf(kRepairFile)));
    DOHLE_RETURN_IF_ERROR(options_.file_system->SyncDirectory(directory_));
  }
  DOHLE_RETURN_IF_ERROR(progress_.Update([](QuorumProgress& progress) { progress.abstains = false; }));
  abstains_ = false;
  if (damaged_) {
    log::Info(kLogModule, "The metadata log is repaired. The damaged files in {} can be deleted.",
              PathOf(kDamagedDirectory));
  }
  return OkStatus();
}

}  // namespace dohle::metadata
