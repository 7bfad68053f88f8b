// A Pod on its Node: its address, its mounted volumes, and the process of dohle-broker in it. That process is the
// real program, with the arguments, the variables and the files that the kubelet provides. Other programs do nothing,
// and those of init containers succeed at once.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "lib/env/sim/sim_process_launcher.h"
#include "tests/product/network.h"
#include "tests/product/world.h"

namespace dohle::product {

// The parts of the World that all Nodes and Pods share.
struct Surroundings {
  env::SimWorld& sim;
  ApiServer& api;
  Network& network;
  object_store::SimBucket& bucket;
  std::function<void(std::string_view text)> note;
};

// The object must live as long as the simulation runs. Only Launch() and the const methods may be called on an
// executor.
class Sandbox {
 public:
  using Mounts = std::map<std::string, std::shared_ptr<Volume>>;  // The key is a path.

  // `machine` is the Node, whose disk has the Pod's other files. `surroundings` must outlive this object.
  Sandbox(const Surroundings& surroundings, const k8s::Json& pod, env::SimNode& machine, env::SimNode& host);
  ~Sandbox();

  const k8s::ObjectName& name() const { return name_; }
  const std::string& uid() const { return uid_; }
  const std::string& node() const { return node_; }
  env::SimNode& host() const { return host_; }
  const Mounts& mounts() const { return mounts_; }
  void set_mounts(Mounts mounts) { mounts_ = std::move(mounts); }
  // Returns whether the kubelet has launched dohle-broker, and it has not exited.
  bool running() const { return process_ != nullptr && process_->running; }
  // Returns whether that process has also been loaded, which takes a moment.
  bool loaded() const { return program_ != nullptr; }
  // Returns the offset of the node's committed metadata, or -1 if it has none.
  int64_t MetadataOffset() const;
  // Returns the placement in that metadata, which must exist.
  Placement ReadPlacement() const;

  // Runs a process that the kubelet has launched.
  void Launch(const std::shared_ptr<env::SimProcessState>& process);
  // Ends the process as SIGKILL or a power failure does. The latter also affects the volumes and the address.
  void Kill(env::SimNode::CrashKind kind);
  // Calls `action` once, when the loaded program ends.
  void WhenEnded(std::function<void()> action) { when_ended_.push_back(std::move(action)); }

 private:
  struct Program;

  void Load();
  Status StartProgram();
  void Terminate();
  env::Task<void> StopProgram(int run);
  void Finish();
  void Unload(env::SimNode::CrashKind kind);
  void Exit(int code, const Status& failure);

  const Surroundings& surroundings_;
  const Object pod_;
  const k8s::ObjectName name_;
  const std::string uid_;
  const std::string node_;
  env::SimNode& machine_;
  env::SimNode& host_;
  Mounts mounts_;
  std::shared_ptr<env::SimProcessState> process_;
  const k8s::Json* container_ = nullptr;  // The container of `process_` in `pod_`.
  std::unique_ptr<Program> program_;
  int runs_ = 0;  // Counts the loaded programs.
  std::vector<std::function<void()>> when_ended_;
};

}  // namespace dohle::product
