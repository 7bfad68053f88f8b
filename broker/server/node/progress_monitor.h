// Determines whether this node still makes progress. Pings and heartbeats cannot show that, because they use no
// disk. A node that makes no progress is not ready, and its broker asks the controller to fence it.
//
// The monitor writes and syncs a small file in each directory every five seconds. A directory hangs while one
// such probe has been running for 30 seconds, or its write for 9. A probe that fails has not hung, and its error is ignored.
//
// The class is thread-safe.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "broker/metadata/image.h"
#include "lib/env/env.h"
#include "lib/env/stop_signal.h"

namespace dohle::server {

class ProgressMonitor {
 public:
  // Returns true for a directory that has failed. The node no longer uses it, so it may hang.
  using IsOffline = std::function<bool(const std::string& directory)>;

  // `env` must outlive this object and the probes in progress.
  ProgressMonitor(env::Env& env, const std::set<std::string>& directories);

  // Starts the probes. Call it at most once. `is_offline` is called on the first executor.
  void Start(IsOffline is_offline);
  // Stops the probes without waiting for those in progress. It must be called on the first executor.
  void Stop() { stop_->Stop(); }

  bool DiskHangs() const;
  // The metadata is stale if the controller has fenced this broker, and the broker has applied nothing since.
  bool metadata_stale() const { return metadata_stale_; }
  void set_metadata_stale(bool stale) { metadata_stale_ = stale; }
  // The broker is isolated if its heartbeats have failed for longer than the election of a controller takes.
  bool isolated() const { return isolated_; }
  void set_isolated(bool isolated) { isolated_ = isolated; }
  // Returns kUnavailable with the reason if a disk hangs or the metadata is stale.
  Status Check() const;
  // Returns true if Check() fails and `image` has another active broker that could take over this one's clients.
  bool ShouldWithdraw(const metadata::MetadataImage& image, NodeId own_id) const;

 private:
  struct Probe;

  env::Task<void> Run(std::shared_ptr<env::StopSignal> stop, IsOffline is_offline);
  void Tick(const std::shared_ptr<Probe>& probe);

  env::Env& env_;
  std::vector<std::shared_ptr<Probe>> probes_;
  std::atomic<bool> metadata_stale_{false};
  std::atomic<bool> isolated_{false};
  const std::shared_ptr<env::StopSignal> stop_ = std::make_shared<env::StopSignal>();
};

}  // namespace dohle::server
