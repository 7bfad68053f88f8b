#include "broker/metadata/quorum_recovery.h"

#include <algorithm>

#include "broker/metadata/format.h"
#include "broker/metadata/log/image_builder.h"
#include "broker/metadata/recovered_image.h"
#include "lib/base/error_cause.h"
#include "lib/base/log.h"

namespace dohle::metadata {
namespace {

Status CopyFileDurably(env::FileSystem& file_system, const std::string& from, const std::string& to) {
  DOHLE_ASSIGN_OR_RETURN(const auto source, file_system.Open(from, env::OpenMode::kReadOnly));
  DOHLE_ASSIGN_OR_RETURN(const auto target, file_system.Open(to, env::OpenMode::kCreate));
  std::string buffer(size_t{1} << 20, '\0');
  for (uint64_t position = 0;;) {
    DOHLE_ASSIGN_OR_RETURN(const size_t size, source->ReadAt(position, buffer.data(), buffer.size()));
    if (size == 0) return target->Sync();
    DOHLE_RETURN_IF_ERROR(target->WriteAt(position, std::string_view(buffer.data(), size)));
    position += size;
  }
}

Status StopVoting(const MetadataLogOptions& options) {
  log::Warning(
      kLogModule,
      "The metadata quorum was recovered without this node. It does not vote until it has caught up.");
  ProgressFile progress(*options.file_system, options.log_dir, options.cluster_id);
  DOHLE_RETURN_IF_ERROR(progress.Load().status());
  return progress.Update([](QuorumProgress& stored) { stored.abstains = true; });
}

Status BecomeOnlyVoter(const MetadataLogOptions& options, const recovery::Request& request) {
  QuorumLog old_log(options);
  ImageBuilder images(old_log);
  DOHLE_RETURN_IF_ERROR(old_log.Open());
  DOHLE_RETURN_IF_ERROR(images.Load());
  if (!request.Promotes(old_log.Report())) {
    log::Warning(kLogModule, "Ignoring the request to recover the quorum, because it is for another log.");
    return OkStatus();
  }
  DOHLE_ASSIGN_OR_RETURN(const raft::ElectionState election, old_log.ReadElection());
  const LeaderEpoch epoch = std::max(election.epoch, old_log.store().End().epoch);
  const raft::OffsetAndEpoch start{Offset(request.generation * recovery::kGenerationOffsets),
                                   LeaderEpoch(SkipLostEpochs(epoch.value(), request))};
  ControlState control{.kraft_version = 1};
  control.voters.voters.push_back({{options.node_id, options.directory_id}, options.controller_endpoints});
  const std::string& directory = old_log.store().directory();
  DOHLE_RETURN_IF_ERROR(KeepLogBeforeRecovery(*options.file_system, directory, request.generation));
  if (old_log.repair().abstains()) DOHLE_RETURN_IF_ERROR(old_log.repair().Finish());
  DOHLE_RETURN_IF_ERROR(WriteSnapshot(*options.file_system, directory, start,
                                      RecoveredImage(images.image_before_transaction(), request), control,
                                      options.clock->WallTimeMs()));
  log::Warning(kLogModule, "Recovered the metadata quorum from offset {}, with this node as the only voter.",
               request.end_offset);
  return OkStatus();
}

}  // namespace

Status ApplyRecoveryRequest(const MetadataLogOptions& options, const recovery::Request& request) {
  DOHLE_ASSIGN_OR_RETURN(const int64_t generation, StoredGeneration(*options.file_system, options.log_dir));
  if (!options.is_controller || generation >= request.generation) return OkStatus();
  if (request.Supersedes(generation)) return StopVoting(options);
  return BecomeOnlyVoter(options, request);
}

StatusOr<int64_t> StoredGeneration(env::FileSystem& file_system, const std::string& log_dir) {
  const auto snapshots = ListSnapshots(file_system, env::JoinPath(log_dir, kMetadataLogDirectory));
  if (absl::IsNotFound(snapshots.status())) return int64_t{0};
  DOHLE_RETURN_IF_ERROR(snapshots.status());
  return snapshots->empty() ? 0 : recovery::GenerationOf(snapshots->back().id.offset.value());
}

Status KeepLogBeforeRecovery(env::FileSystem& file_system, const std::string& directory, int64_t generation) {
  const std::string copy = env::JoinPath(directory, fmt::format("before-recovery-{}", generation));
  if (file_system.Exists(copy)) return OkStatus();
  const std::string unfinished = copy + "-unfinished";
  DOHLE_RETURN_IF_ERROR(file_system.RemoveRecursively(unfinished));
  DOHLE_RETURN_IF_ERROR(CreateDirectoryDurably(file_system, unfinished));
  DOHLE_ASSIGN_OR_RETURN(const std::vector<env::DirectoryEntry> entries, file_system.List(directory));
  for (const env::DirectoryEntry& entry : entries) {
    // Indexes can be rebuilt, and a partial file is the snapshot that is being fetched.
    if (entry.is_directory || entry.name.ends_with("index") || entry.name.ends_with(".part")) continue;
    DOHLE_RETURN_IF_ERROR(CopyFileDurably(file_system, env::JoinPath(directory, entry.name),
                                          env::JoinPath(unfinished, entry.name)));
  }
  DOHLE_RETURN_IF_ERROR(file_system.SyncDirectory(unfinished));
  DOHLE_RETURN_IF_ERROR(file_system.Rename(unfinished, copy));
  log::Info(kLogModule, "Kept the metadata log from before the recovery in {}.", copy);
  return file_system.SyncDirectory(directory);
}

Status RestartForRecovery() {
  return MakeStatus(StatusCode::kAborted, ErrorCause::kRestartForRecovery,
                    "This node restarts for the recovery of the metadata quorum.");
}

}  // namespace dohle::metadata
