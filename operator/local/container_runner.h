// Runs one container of local mode as a child process. Like the kubelet, it probes, restarts and terminates
// the container. The classes are not thread-safe and must be used on one executor.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "lib/env/env.h"
#include "lib/env/process.h"
#include "lib/env/stop_signal.h"
#include "operator/k8s/json.h"
#include "operator/local/pod_plan.h"

namespace dohle::local {

// The restart back-off of Kubernetes. The first restart is immediate. Then the delay doubles from 10 seconds
// to 5 minutes. It is reset after the container has run for 10 minutes.
inline constexpr absl::Duration kFirstRestartDelay = absl::Seconds(10);
inline constexpr absl::Duration kMaxRestartDelay = absl::Minutes(5);
inline constexpr absl::Duration kBackOffResetTime = absl::Minutes(10);

enum class RestartPolicy { kAlways, kOnFailure, kNever };

// Computes the delay before each restart.
class RestartBackOff {
 public:
  // Records that the container exited after running for `ran`, and returns the delay before its restart.
  absl::Duration Ended(absl::Duration ran);

 private:
  int restarts_ = 0;
};

// Applies a probe's thresholds to its consecutive results.
class ProbeCounter {
 public:
  ProbeCounter(int failure_threshold, int success_threshold)
      : failure_threshold_(failure_threshold), success_threshold_(success_threshold) {}
  // Records one result. Returns that result if it has occurred often enough in a row, and otherwise nothing.
  std::optional<bool> Report(bool success);

 private:
  const int failure_threshold_;
  const int success_threshold_;
  int successes_ = 0;
  int failures_ = 0;
};

// An instance must be owned by a std::shared_ptr.
class ContainerRunner : public std::enable_shared_from_this<ContainerRunner> {
 public:
  struct Settings {
    ContainerPlan plan;
    std::string pod_ip;
    std::string label;  // The name in log messages, such as "default/broker-0/broker".
    RestartPolicy restart_policy = RestartPolicy::kAlways;
    // The grace period for a container that fails its liveness or startup probe.
    absl::Duration liveness_grace;
    int restarts = 0;  // The initial restart count.
    // If set, it plans the Pod again before each restart. The kubelet also resolves the environment and the
    // arguments at each start, so that they follow the Pod's annotations. After an error, they stay as they are.
    std::function<env::Task<StatusOr<PodPlan>>()> plan_again;
  };
  // `on_change` is called whenever the container's status changes, until Run() returns. `env`, `executor` and
  // `launcher` must outlive this object.
  ContainerRunner(env::Env& env, env::Executor& executor, env::ProcessLauncher& launcher, Settings settings,
                  std::function<void()> on_change);

  // Starts and restarts the container. Completes after Stop(), or when the restart policy allows no restart.
  env::Task<void> Run();
  // Terminates the container. Waits for the preStop delay, sends SIGTERM, and sends SIGKILL when `grace` has
  // passed since the call. A second call can only shorten the grace period.
  void Stop(absl::Duration grace);

  bool ready() const { return ready_ && running(); }
  bool running() const { return state_ == State::kRunning; }
  // Returns true if the container has exited and will not be restarted.
  bool ended() const { return state_ == State::kTerminated; }
  bool succeeded() const { return ended() && last_exit_.code == 0 && last_exit_.signal == 0; }
  // Returns the status as a core/v1 ContainerStatus.
  k8s::Json StatusJson() const;

 private:
  enum class State { kWaiting, kRunning, kTerminated };
  enum class ProbeKind { kStartup, kLiveness, kReadiness };
  // The state of one process, which its probes share.
  struct RunState {
    std::unique_ptr<env::Process> process;
    env::StopSignal ended;
    bool terminating = false;
  };

  env::Task<bool> RunOnce();
  void StartProbes(const std::shared_ptr<RunState>& run, bool started);
  static env::Task<void> ProbeLoop(std::shared_ptr<ContainerRunner> self, std::shared_ptr<RunState> run,
                                   ProbePlan plan, ProbeKind kind);
  // Acts on a probe that has reached a threshold. Returns false if that probe should stop.
  bool HandleProbeResult(const std::shared_ptr<RunState>& run, ProbeKind kind, bool success);
  static env::Task<void> Terminate(std::shared_ptr<ContainerRunner> self, std::shared_ptr<RunState> run,
                                   absl::Duration pre_stop, env::MonotonicTime kill_at);
  env::Task<void> RefreshCommand();
  env::Task<Status> Probe(const ProbePlan& plan);
  void SetWaiting(std::string reason, std::string message);
  k8s::Json TerminatedJson() const;

  env::Env& env_;
  env::Executor& executor_;
  env::ProcessLauncher& launcher_;
  Settings settings_;
  const std::function<void()> on_change_;
  RestartBackOff back_off_;
  std::shared_ptr<RunState> run_;
  env::StopSignal stop_;

  State state_ = State::kWaiting;
  std::string reason_ = "ContainerCreating";
  std::string message_;
  bool started_ = false;
  bool ready_ = false;
  int restarts_ = 0;
  bool has_ended_before_ = false;
  env::ExitStatus last_exit_;
  std::string termination_message_;  // The end of the log, if the last process failed.
  int64_t started_ms_ = 0;
  int64_t last_started_ms_ = 0;
  int64_t last_ended_ms_ = 0;
};

}  // namespace dohle::local
