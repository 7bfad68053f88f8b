// Runs the link on the active controller. It lists the source, collects the brokers' reports, and writes what
// decisions.h decides. It waits for the source outside of the metadata lane, and enters that only to change something.
// All methods but IsReserved() must run on the first executor.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "broker/controller/decision_runner.h"
#include "broker/link/control/link_state.h"
#include "broker/link/source_access.h"
#include "broker/server/dynamic_config/live_config.h"
#include "lib/env/auto_reset_event.h"
#include "lib/env/running_tasks.h"
#include "lib/env/stop_signal.h"
#include "lib/link/source.h"

namespace dohle::link {

class LinkController final : public metadata::QuorumListener, public controller::TopicReservations {
 public:
  // The components must outlive this object.
  struct Components {
    const server::LiveConfig& live_config;
    const metadata::MetadataCache& metadata;
    controller::DecisionRunner& runner;
    SourceAccess& access;
    // No mirror is created while it returns true, because a restore may need the same name.
    std::function<bool(const metadata::MetadataImage&)> is_restoring;
  };
  LinkController(env::Env& env, Components components, std::string cluster_id);

  // Call it after LiveConfig has applied each change of any settings.
  void OnSettingsChanged(bool has_mirrors);
  env::Task<void> OnLeaderChange(metadata::QuorumLeader leader) override;
  void Stop();
  // Waits for the tasks. Call it after Stop(), once the metadata log has stopped too.
  env::Task<void> Join() { return running_.WaitUntilIdle(); }

  // These two fail like DecisionRunner::Write(). The caller authorizes the sender.
  env::Task<Status> Receive(BrokerReport report);
  env::Task<StatusOr<LinkStatus>> Serve(Request request);
  // Returns nothing unless this is the active controller, and the cluster has a link or mirrors.
  std::optional<LinkStatus> CurrentStatus() const;
  // Returns whether a promotion or a failover was pending a moment ago.
  bool pending() const { return pending_; }

  bool IsReserved(const metadata::MetadataImage& image, std::string_view topic) const override;

 private:
  int64_t NowMs() const { return env_.clock.Now().nanoseconds() / 1'000'000; }
  void SetSource(SourceView source);
  // Applies the current patterns to `source`, and awaits a listing for them.
  void AwaitListing(SourceView source);
  void StartLoops();
  env::Task<void> ListLoop(env::RunningTasks::Hold);
  // Replaces the listing in `source`, or only sets its problem.
  env::Task<void> List(SourceView* source);
  env::Task<void> ReadDetails(const SourceListing& listing, SourceView* source);
  // Returns false if it has not visited all topics.
  env::Task<bool> Follow();
  env::Task<void> AdvanceLoop(env::RunningTasks::Hold);

  env::Env& env_;
  const Components components_;
  const std::string cluster_id_;
  std::unique_ptr<kafka::client::ClusterClient> client_;  // It exists while ListLoop() runs.
  LinkState state_;
  metadata::Published<SourceView> shared_source_;  // It equals `state_.source`, and serves other threads.
  bool leading_ = false, has_mirrors_ = false;
  bool advancing_ = false;  // True while AdvanceLoop() runs.
  bool pending_ = false;
  env::AutoResetEvent list_now_, advance_now_;
  env::StopSignal stop_;
  env::RunningTasks running_;
};

}  // namespace dohle::link
