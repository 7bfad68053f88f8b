// The commands that concern the Cluster "standby", which mirrors "main", and the observer that writes the history for
// link_checker.h. README.md describes the commands. Nothing runs before the command `standby`, so that the scenarios
// without a link keep their schedules. Only the test itself may call the methods.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/product/promises/administrator.h"
#include "tests/product/promises/application.h"
#include "tests/product/promises/link_history.h"
#include "tests/product/script.h"

namespace dohle::product::promises {

inline constexpr char kStandby[] = "standby";

// Returns whether `fault` hits only the standby, or only the way between the two Clusters.
bool SparesSource(const Fault& fault);

class Standby {
 public:
  // `source` and `applications` describe the Cluster "main". The arguments must outlive this object, which must outlive
  // World::StopClients().
  Standby(Script& script, History& source, const std::map<std::string, Application*>& applications)
      : script_(script), world_(script.world()), source_(source), applications_(applications) {}

  void AddCommands();

  // Returns whether `topic` has the prefix "standby/", and removes it.
  bool Claims(std::string& topic);
  sim::Client& client();
  Status StartLocalClients(ApplicationOptions options);
  // These two do their part of the commands `recover` and `audit`, if there is a standby.
  Status Recover();
  Status Audit() { return AuditAll(/*last=*/false); }

 private:
  using Offsets = std::map<int32_t, int64_t>;

  // The clients that exist only in a scenario with a standby.
  struct Clients {
    Clients(Script& script, History& history);

    env::Env& env;
    sim::Client source;
    sim::Client standby;
    Administrator administrator;
  };

  Clients& clients();
  int64_t NowMs() { return client().wall_ms(); }
  Status Await(const std::function<env::Task<Status>()>& attempt);

  Status Create(const Step& step);
  // Stops the group on the source. Unless `at_once` is set, its members commit and leave.
  Status StopGroup(const std::string& topic, bool at_once);
  Status StopClients(const std::string& topic);
  Status StartGroup(const std::string& topic);
  Status MoveClients(const Step& step);
  Application& Launch(ApplicationOptions options);
  // Writes batches with the producer ids and the sequence numbers of the last copied ones. A retry resumes at
  // the partition `next`, because a second batch for an earlier partition would be a true duplicate.
  env::Task<Status> Impersonate(std::string topic, std::shared_ptr<int32_t> next);
  env::Task<Status> ReadSourceOffsets(std::string topic, std::shared_ptr<Offsets> offsets);

  env::Task<Status> FetchStatus(std::shared_ptr<link::LinkStatus> status);
  // Fetches the status once, which advances the time.
  StatusOr<link::LinkStatus> CurrentStatus();
  Status CheckProblem(const Step& step);
  Status CheckMirrored(const std::string& topic);
  env::Task<void> SampleRepeatedly();
  env::Task<void> CompareRepeatedly();
  // Appends a comparison of each partition to `pairs`, unless any read fails.
  env::Task<Status> CompareTopic(std::string topic, std::shared_ptr<std::vector<Comparison>> pairs);

  // Returns an error that states why the link is not healthy and up to date, if that is so.
  Status CheckCaughtUp(const link::LinkStatus& status) const;
  void FollowAdvice(const link::LinkStatus& status);
  Status AuditAll(bool last);
  // Derives the periods of the history from the faults.
  void AddFaultPeriods();
  Status Finish();

  Script& script_;
  World& world_;
  History& source_;
  const std::map<std::string, Application*>& applications_;
  LinkHistory history_;
  std::optional<Clients> clients_;
  bool created_ = false;
  std::map<std::string, ApplicationOptions> originals_;  // The options of the applications before they moved.
  std::deque<Application> launched_;
  std::vector<int64_t> recoveries_ms_;  // The times at which Recover() has succeeded.
  std::vector<Period> deletions_;       // The periods around the administrator's deletions of mirrors.
};

}  // namespace dohle::product::promises
