// Loads the state of a share partition, and checks it against the leader epochs of the partition's log.
//
// The state and the records are in different logs. A power failure, an unclean election or a lost disk can remove
// records that the group has finished, and new records then get the same offsets. The group must receive them.
#pragma once

#include "broker/replica/partition/partition.h"
#include "broker/share/persister/share_persister.h"

namespace dohle::server {

// Works like SharePersister::Read(), but first removes the stored progress in offsets that `partition` has lost. A state
// without a log epoch is only compared with the end of the log. Reports FENCED_LEADER_EPOCH if this broker no longer
// leads the partition. The arguments must outlive the task, which must not run inside a lane.
env::Task<share::PersisterResult> ReadCheckedState(share::SharePersister& persister,
                                                   const share::SharePartitionKey& key,
                                                   replica::Partition& partition, LeaderEpoch leader_epoch);

}  // namespace dohle::server
