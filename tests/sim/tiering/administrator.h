// Creates the topics of the tiering workload, and changes them as workload.h describes.
#pragma once

#include "tests/sim/client.h"
#include "tests/sim/tiering/workload.h"

namespace dohle::sim::tiering {

// Creates the topics that do not exist yet. The replicas of kUnclean are on the last two nodes.
env::Task<Status> CreateTopics(Workload* workload, Client* client);

// Tries to delete the records that precede the archive of `topic`. A leader asks the administrator for that if it was
// away when its predecessor raised the log start offset, because it drops no segments until then.
env::Task<void> TrimToArchive(Workload* workload, Client* client, std::string topic);

// Starts the clients that change the topics. After `control.stopping` is set, each completes its current change.
void StartAdministrators(Workload* workload);

}  // namespace dohle::sim::tiering
