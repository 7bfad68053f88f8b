#include "operator/local/secret_files.h"

#include <utility>

#include "lib/env/limited_log.h"
#include "operator/k8s/object.h"

namespace dohle::local {

std::string SecretDirectory(const std::string& data_directory, const k8s::ObjectName& secret) {
  return fmt::format("{}/secrets/{}/{}", data_directory, secret.ns, secret.name);
}

SecretFiles::SecretFiles(env::Env& env, env::Executor& executor, k8s::Client& client,
                         std::string data_directory)
    : file_system_(env.file_system),
      executor_(executor),
      data_directory_(std::move(data_directory)),
      secrets_(client, env.random, k8s::kSecrets, [this](const auto& name, const auto&) { Refresh(name); }) {}

env::Task<void> SecretFiles::Run() {
  // An earlier process may have stopped before it removed the files of a deleted Secret.
  const Status removed = file_system_.RemoveRecursively(env::JoinPath(data_directory_, "secrets"));
  if (!removed.ok()) log::LimitedWarning("secrets", "{}", Message(removed));
  co_await secrets_.Run();
}

void SecretFiles::Stop() {
  stop_.Stop();
  secrets_.Stop();
}

Status SecretFiles::Mount(const k8s::ObjectName& pod, const std::vector<SecretVolume>& volumes) {
  std::vector<Mounted> all;
  for (const SecretVolume& volume : volumes) {
    // An earlier process may have written keys that the Secret no longer has.
    DOHLE_RETURN_IF_ERROR(file_system_.RemoveRecursively(volume.directory));
    DOHLE_RETURN_IF_ERROR(file_system_.CreateDirectories(volume.directory));
    all.push_back({volume, FileSet(volume.directory)});
  }
  for (Mounted& mounted : all) DOHLE_RETURN_IF_ERROR(Write(pod.ns, mounted));
  mounts_[pod] = std::move(all);
  return OkStatus();
}

void SecretFiles::Refresh(const k8s::ObjectName& secret) {
  Status written = Export(secret);
  for (auto& [pod, all] : mounts_) {
    for (Mounted& mounted : all) {
      if (pod.ns != secret.ns || mounted.volume.secret != secret.name) continue;
      if (const Status status = Write(pod.ns, mounted); !absl::IsNotFound(status)) written.Update(status);
    }
  }
  if (written.ok()) return;
  log::LimitedWarning("secrets", "Cannot write the files of the Secret {}: {}", k8s::ToString(secret),
                      Message(written));
  env::Spawn(executor_, RefreshLater(secret));
}

env::Task<void> SecretFiles::RefreshLater(k8s::ObjectName secret) {
  const bool stopped = co_await stop_.SleepFor(absl::Seconds(1));
  if (!stopped) Refresh(secret);
}

Status SecretFiles::Export(const k8s::ObjectName& secret) {
  const std::string directory = SecretDirectory(data_directory_, secret);
  const auto found = secrets_.objects().find(secret);
  if (found == secrets_.objects().end()) {
    exports_.erase(secret);
    return file_system_.RemoveRecursively(directory);
  }
  FileSet& files = exports_.try_emplace(secret, directory).first->second;
  return files.Update(file_system_, k8s::DecodedSecretData(*found->second));
}

Status SecretFiles::Write(const std::string& ns, Mounted& mounted) {
  const SecretVolume& volume = mounted.volume;
  const auto found = secrets_.objects().find({ns, volume.secret});
  const bool exists = found != secrets_.objects().end();
  if (!exists && !volume.optional)
    return MakeStatus(StatusCode::kNotFound, "the Secret {} does not exist", volume.secret);
  const FileSet::Contents data = exists ? k8s::DecodedSecretData(*found->second) : FileSet::Contents();
  if (volume.items.empty()) return mounted.files.Update(file_system_, data);
  FileSet::Contents selected;
  for (const auto& [key, file] : volume.items) {
    if (const auto value = data.find(key); value != data.end()) {
      selected[file] = value->second;
    } else if (!volume.optional) {
      return MakeStatus(StatusCode::kNotFound, "the Secret {} has no key {}", volume.secret, key);
    }
  }
  return mounted.files.Update(file_system_, selected);
}

}  // namespace dohle::local
