#include "cli/cluster/cluster_commands.h"

#include "cli/cluster/broker_settings.h"
#include "cli/cluster/elections.h"
#include "cli/cluster/health.h"
#include "cli/cluster/log_dirs.h"
#include "cli/cluster/losses.h"
#include "cli/cluster/membership.h"
#include "cli/cluster/reassignments.h"
#include "cli/cluster/throttle.h"

namespace dohle::cli {

Subject ClusterCommands() {
  Subject subject{
      "cluster", "Inspects and changes the brokers, the quorum and the placement of replicas.", {}};
  for (const auto declare : {HealthCommands, MembershipCommands, BrokerSettingCommands, LogDirCommands,
                             ReassignmentCommands, ThrottleCommands, ElectionCommands, LossCommands}) {
    for (CommandSpec& command : declare()) subject.commands.push_back(std::move(command));
  }
  return subject;
}

}  // namespace dohle::cli
