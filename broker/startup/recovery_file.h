// RecoveryFile reads the requests to recover the metadata quorum. They arrive only as a file, so a request needs
// write access to the node's disk or to its Pod. A request takes effect at the node's next start.
#pragma once

#include <functional>
#include <string>

#include "broker/metadata/metadata_log.h"
#include "broker/server/config/broker_config.h"
#include "lib/env/stop_signal.h"

namespace dohle {

// Returns the value of dohle.quorum.recovery.file, or its default.
std::string RecoveryFilePath(const server::LoadedConfig& loaded);

class RecoveryFile {
 public:
  // The object must not be destroyed before `env` has stopped.
  RecoveryFile(env::Env& env, const server::LoadedConfig& loaded)
      : env_(env), path_(RecoveryFilePath(loaded)) {}

  // Applies the request in the file, if there is one. Call it on an I/O thread, before the log is opened.
  Status Apply(const metadata::MetadataLogOptions& options);
  // Polls the file until Stop(). Calls `restart` and ends if a new request concerns this node.
  env::Task<void> Watch(metadata::QuorumMember* quorum, std::function<void()> restart);
  void Stop() { stop_.Stop(); }

 private:
  env::Env& env_;
  const std::string path_;
  std::string handled_;  // The content that needs no further restart.
  env::StopSignal stop_;
};

}  // namespace dohle
