#include "broker/startup/recovery_file.h"

#include <utility>

#include "broker/metadata/quorum_api.h"
#include "broker/metadata/quorum_recovery.h"
#include "lib/env/blocking_pool.h"

namespace dohle {

std::string RecoveryFilePath(const server::LoadedConfig& loaded) {
  const std::string& path = loaded.config.dohle_quorum_recovery_file;
  return path.empty() ? env::JoinPath(loaded.config.metadata_log_dir, "quorum-recovery") : path;
}

Status RecoveryFile::Apply(const metadata::MetadataLogOptions& options) {
  if (!env_.file_system.Exists(path_)) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(handled_, env_.file_system.ReadFileToString(path_));
  const std::optional<recovery::Request> request = recovery::ParseRequest(handled_);
  return request ? metadata::ApplyRecoveryRequest(options, *request) : OkStatus();
}

env::Task<void> RecoveryFile::Watch(metadata::QuorumMember* quorum, std::function<void()> restart) {
  const auto read = [this] { return env_.file_system.ReadFileToString(path_).value_or(""); };
  while (!co_await stop_.SleepFor(absl::Seconds(1))) {
    const std::string text = co_await env::RunBlocking<std::string>(env_.blocking_pool, read);
    const bool changed = std::exchange(handled_, text) != text;
    if (text.empty() || stop_.stopped()) continue;
    const std::optional<recovery::Request> request = recovery::ParseRequest(text);
    const std::optional<recovery::Report> own = co_await metadata::ReportLog(*quorum);
    if (!request || !own) continue;
    // A superseded voter is watched continuously, because it votes again if it catches up with an old leader.
    if (!changed && !(request->survivor < 0 && own->controller && own->end_offset > 0)) continue;
    if (request->Promotes(*own) || (request->Supersedes(own->generation()) && !own->abstains))
      co_return restart();
  }
}

}  // namespace dohle
